package system

import "errors"

// ErrPeerClosed is returned by PeerUID if the peer has closed its socket, or has shut down writing.
var ErrPeerClosed = errors.New("the client closed its socket before klogfs could look up its user")
