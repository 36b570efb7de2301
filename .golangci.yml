# The rules of the tree; `make lint` checks them and `make fmt` formats.
version: "2"

run:
  # Nothing that the linter does may write go.mod.
  modules-download-mode: readonly
  # The fixture in examples needs klogfs in PATH, so go test leaves it out.
  build-tags: [integration]

linters:
  default: none
  enable:
    - depguard
    - errcheck
    - errorlint
    - exhaustive
    - forbidigo
    - funlen
    - godot
    - govet
    - importas
    - ineffassign
    - misspell
    - nilerr
    - nolintlint
    - revive
    - sloglint
    - staticcheck
    - unconvert
    - unused
    - usetesting
    - whitespace
  settings:
    # The layers of docs/internals/architecture.md. Within a layer, Go itself refuses cycles.
    depguard:
      rules:
        # From the bottom up. Each floor may import only what it lists.
        leaves:
          list-mode: lax
          files: ["**/batch/*.go", "**/index/*.go", "**/logstore/disk/*.go", "**/internal/base/**", "!$test"]
          allow: ["klogfs/internal/base/system"]
          deny:
            - {pkg: "klogfs", desc: "batch, index, disk and base import nothing of klogfs but base/system"}
        kafka:
          list-mode: lax
          files: ["**/internal/kafka/**", "!$test"]
          allow: ["klogfs/batch", "klogfs/internal/base", "klogfs/internal/kafka"]
          deny:
            - {pkg: "klogfs", desc: "Kafka's protocol stands below the engine"}
        engine:
          list-mode: lax
          files: ["**/logstore/**", "!$test"]
          allow: ["klogfs/batch", "klogfs/index", "klogfs/internal/base", "klogfs/internal/kafka/coordinator", "klogfs/internal/kafka/naming", "klogfs/logstore"]
          deny:
            - {pkg: "klogfs", desc: "the engine knows no network, and nothing of sources, features or commands"}
        bucket:
          list-mode: lax
          files: ["**/internal/bucket/**", "!$test"]
          allow: ["klogfs/internal/base", "klogfs/internal/bucket", "klogfs/logstore"]
          deny:
            - {pkg: "klogfs", desc: "a bucket is a disk of the engine, below the sources"}
        schemas:
          list-mode: lax
          files: ["**/internal/schema/**", "!$test"]
          allow: ["klogfs/batch", "klogfs/internal/base", "klogfs/internal/kafka", "klogfs/internal/schema", "klogfs/logstore"]
          deny:
            - {pkg: "klogfs", desc: "schemas stand below the sources, which give them a schema.Origin"}
        # Only the features themselves, and cli, may import them. fs gets a topic's text from search.
        backup:
          list-mode: lax
          files: ["$all", "!**/internal/{backup,cli,test}/**", "!$test"]
          deny:
            - {pkg: "klogfs/internal/backup", desc: "only cli uses the backups; source/status has what others know of a mirror"}
        search:
          list-mode: lax
          files: ["$all", "!**/fs/*.go", "!**/internal/{search,cli,test}/**", "!$test"]
          deny:
            - {pkg: "klogfs/internal/search", desc: "only cli and fs use the search"}
        serve:
          list-mode: lax
          files: ["$all", "!**/internal/{serve,cli,test}/**", "!$test"]
          deny:
            - {pkg: "klogfs/internal/serve", desc: "only cli uses the server; logstore/txnstate reads what a server writes"}
        commands:
          list-mode: lax
          files: ["$all", "!**/main.go", "!**/internal/{cli,test}/**", "!$test"]
          allow: ["klogfs/fs/internal"]
          deny:
            - {pkg: "klogfs/fs", desc: "only cli puts fs, the daemon and the features together"}
            - {pkg: "klogfs/internal/cli", desc: "only cli puts fs, the daemon and the features together"}
            - {pkg: "klogfs/internal/daemon", desc: "only cli puts fs, the daemon and the features together"}
            - {pkg: "klogfs/internal/load", desc: "only cli puts fs, the daemon and the features together"}
            - {pkg: "klogfs/internal/top", desc: "only cli puts fs, the daemon and the features together"}
            - {pkg: "klogfs/internal/dump", desc: "only cli puts fs, the daemon and the features together"}
        # Within the backups, mirror and restore stand side by side, above the others.
        mirror:
          list-mode: lax
          files: ["**/internal/backup/**", "!$test"]
          deny:
            - {pkg: "klogfs/internal/backup/mirror", desc: "package backup reads what a mirror writes"}
        restore:
          list-mode: lax
          files: ["**/internal/backup/**", "!**/internal/backup/restore/**", "!$test"]
          deny:
            - {pkg: "klogfs/internal/backup/restore", desc: "what a restore shares with others belongs in package backup"}
        sources:
          list-mode: lax
          files: ["$all", "!**/internal/source/{local,remote,mounted,replicas,open}/*.go", "!**/internal/cli/*.go", "!**/internal/test/**", "!$test"]
          deny:
            - {pkg: "klogfs/internal/source/local", desc: "use package source; package open chooses the implementation"}
            - {pkg: "klogfs/internal/source/remote", desc: "use package source; package open chooses the implementation"}
            - {pkg: "klogfs/internal/source/mounted", desc: "use package source; package open chooses the implementation"}
            - {pkg: "klogfs/internal/source/replicas", desc: "use package source; package open chooses the implementation"}
            - {pkg: "klogfs/internal/source/open", desc: "use package source; package open chooses the implementation"}
        tests:
          list-mode: lax
          files: ["$all", "!**/internal/test/**", "!$test"]
          deny:
            - {pkg: "klogfs/internal/test", desc: "no product code imports tests or their support"}
        protocol:
          list-mode: lax
          files: ["$all", "!**/internal/kafka/**", "!**/internal/serve/**", "!**/internal/test/**", "!$test"]
          allow: ["github.com/twmb/franz-go/pkg/sr"]
          deny:
            - {pkg: "github.com/twmb/franz-go", desc: "only internal/kafka and internal/serve speak Kafka's protocol"}
        fuse:
          list-mode: lax
          files: ["$all", "!**/fs/*.go", "!**/fs/internal/{kernel,writing}/*.go", "!**/internal/test/**"]
          deny:
            - {pkg: "github.com/hanwen/go-fuse", desc: "only fs, kernel and writing know FUSE"}
        # The packages below fs: caller and touch, above them kernel, and above all writing.
        caller:
          list-mode: lax
          files: ["**/fs/internal/{caller,touch}/*.go", "!$test"]
          allow: ["klogfs/internal/base"]
          deny:
            - {pkg: "klogfs", desc: "caller and touch know only the operating system"}
        kernel:
          list-mode: lax
          files: ["**/fs/internal/kernel/*.go", "!$test"]
          allow: ["klogfs/internal/base", "klogfs/fs/internal/caller", "klogfs/fs/internal/touch"]
          deny:
            - {pkg: "klogfs", desc: "kernel knows nothing of logs"}
    errcheck:
      # Messages for people: there is nobody left to tell.
      exclude-functions:
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
    exhaustive:
      default-signifies-exhaustive: true
      # Not an enumeration: nobody answers to all of them.
      ignore-types: ^syscall\.Errno$
    forbidigo:
      forbid:
        - pattern: ^.*\.(NotifyEntry|NotifyDelete|EntryNotify|DeleteNotify)$
          msg: it waits for a directory's lock in the kernel, and a process that is killed then may never end
        - pattern: ^(rand\.(Int|IntN|Int32|Int32N|Int64|Int64N|Uint32|Uint32N|Uint64|Uint64N|N|Float32|Float64|Perm|Shuffle|Text)|rapid\.Check)$
          msg: each run of a test must get the same input; use fixture.Rand, SharedRand or Check
        - pattern: ^(os\.(Open|OpenFile|OpenRoot|ReadFile|ReadDir|Stat|Lstat|Readlink|DirFS)|(syscall|unix)\.(Open|Stat|Lstat|Statfs|Access)|filepath\.(Abs|EvalSymlinks|Glob|Walk|WalkDir)|disk\.OS)$
          msg: a log directory may be in a bucket; read it through its disk.FS, and name it with package location
    funlen:
      lines: 80
      statements: -1
      ignore-comments: true
    importas:
      no-unaliased: true
      alias:
        - pkg: github.com/hanwen/go-fuse/v2/fs
          alias: gofs
    misspell:
      locale: US
    nolintlint:
      require-explanation: true
      require-specific: true
    revive:
      enable-all-rules: false
      rules:
        - name: blank-imports
        - name: context-as-argument
        - name: dot-imports
        - name: error-naming
        - name: error-return
        - name: error-strings
        - name: exported
          arguments: [checkPrivateReceivers, disableStutteringCheck]
        - name: increment-decrement
        - name: indent-error-flow
        - name: package-comments
        - name: range
        - name: receiver-naming
        - name: superfluous-else
        - name: unexported-return
        - name: unreachable-code
        - name: var-declaration
    sloglint:
      # Key and value in one argument: a forgotten value does not compile.
      attr-only: true
      no-global: all
  exclusions:
    # Doc comments are asked for: none of the presets that wave them off.
    presets: []
    warn-unused: true
    rules:
      # Most users' keys are X25519, and the deprecated functions take both kinds.
      - linters: [staticcheck]
        text: 'SA1019: filippo.io/age\.'
      # A test's Close after what it tests adds nothing, and its tables are long.
      - path: _test\.go
        linters: [errcheck, funlen]
      - path-except: _test\.go
        text: each run of a test must get the same input
      # The rule for log directories holds in the packages that read backups, except in files that write targets and state directories.
      - path-except: (internal/(serve|backup|source/(local|replicas|status))|logstore/check)/
        text: a log directory may be in a bucket
      - path: _test\.go|internal/backup/mirror/
        text: a log directory may be in a bucket
      - path: internal/backup/restore/(target|dry_run|existing|logcopy/(writer|written|verify)|replay/(journal|notes|offsets|restored|rounds|scripts|state))\.go
        text: a log directory may be in a bucket
      - path: internal/(serve/status_file|source/replicas/overlay)\.go
        text: a log directory may be in a bucket

issues:
  max-issues-per-linter: 0
  max-same-issues: 0

formatters:
  enable: [gofumpt, gci]
  settings:
    gofumpt:
      module-path: klogfs
    gci:
      sections: [standard, default, localmodule]
