package textfile

import "klogfs/logstore/view"

// TextOf returns the Text that Open reads.
func TextOf(v *view.View) Text { return viewText{v} }
