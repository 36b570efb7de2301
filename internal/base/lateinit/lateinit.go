//go:build gc && !go1.27

package lateinit

import (
	"sync"
	"unsafe" // also for go:linkname
)

// Works reports whether this release of Go lets the package postpone anything.
const Works = true

// task is runtime.initTask, which the compiler writes for each package. The addresses of its functions follow it. This file
// is built only by the releases of Go in which that was checked.
type task struct{ state, functions uint32 }

// The runtime skips a task that is done.
const (
	pending = 0
	done    = 2
)

//go:linkname jsonSchema github.com/santhosh-tekuri/jsonschema/v6..inittask
var jsonSchema task

//go:linkname patternSyntax github.com/dlclark/regexp2/v2/syntax..inittask
var patternSyntax task

//go:linkname patterns github.com/dlclark/regexp2/v2..inittask
var patterns task

//go:linkname jq github.com/itchyny/gojq..inittask
var jq task

//go:linkname protoDesc google.golang.org/protobuf/reflect/protodesc..inittask
var protoDesc task

//go:linkname protoLinker github.com/bufbuild/protocompile/linker..inittask
var protoLinker task

//go:linkname protoCompile github.com/bufbuild/protocompile..inittask
var protoCompile task

//go:linkname blackfriday github.com/russross/blackfriday/v2..inittask
var blackfriday task

// Without the tag urfave_cli_no_docs, as after go install, the cli library imports that for App.ToMan, which klogfs never calls.
var _ = postpone(&blackfriday)

//go:linkname prometheus github.com/prometheus/client_golang/prometheus..inittask
var prometheus task

// The only init function of that library fills its default registry, which klogfs never uses.
func init() { prometheus.dropLastFunction() }

// Each of these initializes a library, unless that was done. Call it before any use of the library.
var (
	JSONSchema = postpone(&patternSyntax, &patterns, &jsonSchema)
	JQ         = postpone(&jq)
	Protobuf   = postpone(&protoDesc, &protoLinker, &protoCompile)
)

// postpone takes tasks from the runtime, and returns a function that runs them once, in their order.
func postpone(tasks ...*task) func() {
	var taken []*task
	for _, t := range tasks {
		if t.state == pending {
			t.state = done
			taken = append(taken, t)
		}
	}
	return sync.OnceFunc(func() {
		for _, t := range taken {
			t.run()
		}
	})
}

// dropLastFunction keeps the runtime from calling the last init function of a package. Its variables are still initialized.
func (t *task) dropLastFunction() {
	if t.state == pending && t.functions > 1 {
		t.functions--
	}
}

//go:nocheckptr
func (t *task) run() {
	for i := range uintptr(t.functions) {
		address := unsafe.Add(unsafe.Pointer(t), unsafe.Sizeof(*t)+i*unsafe.Sizeof(i))
		function := *(*func())(unsafe.Pointer(&address)) // a func value points to the address of its code
		function()
	}
}
