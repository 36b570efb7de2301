package where

import "errors"

// ErrEndless is returned if an expression needs far more time or memory than its record can explain. It would do so for other
// records too, so the search should end.
var ErrEndless = errors.New("the expression of --where was stopped")
