//go:build !gc || go1.27

package lateinit

// Works reports whether this release of Go lets the package postpone anything.
const Works = false

// These do nothing, because the runtime has initialized the libraries. To postpone that with a new release of Go, compare its
// runtime.doInit1 with lateinit.go, and change the constraints of both files.
var (
	JSONSchema = func() {}
	JQ         = func() {}
	Protobuf   = func() {}
)
