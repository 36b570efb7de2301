// Package lateinit postpones the initialization of some libraries until their first use. The library for JSON Schema compiles
// all metaschemas in its init, which takes longer than the rest of the start of klogfs, and it has no option to avoid that.
//
// Go initializes the first package, in the order of import paths, whose imports are ready. This one imports only sync, so it comes
// before os, and thus before the libraries. It marks their initialization as done, and runs it when asked. If it should come too
// late, the libraries just work as usual.
//
// The initialization of other packages must not use a postponed one. No public package of klogfs may depend on this package,
// because the program that imports it may use the same libraries.
package lateinit
