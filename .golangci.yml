# The rules of the tree; `make lint` checks them and `make fmt` formats.
version: "2"

run:
  timeout: 10m
  # Nothing that the linter does may write go.mod.
  modules-download-mode: readonly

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
    # Arrows point down only: see the layers of the design.
    depguard:
      rules:
        leaf:
          list-mode: lax
          files: ["**/batch/*.go", "**/disk/*.go", "**/index/*.go", "!$test"]
          deny:
            - pkg: klogfs
              desc: batch, disk and index are leaves and import nothing of ours
        config:
          list-mode: lax
          files: ["**/logstore/config/*.go", "!$test"]
          allow:
            - klogfs/batch
            - klogfs/index
            - klogfs/internal/base/usertext
          deny:
            - pkg: klogfs
              desc: logstore/config may not import it
        layout:
          list-mode: lax
          files: ["**/logstore/layout/*.go", "!$test"]
          allow:
            - klogfs/logstore/disk
            - klogfs/logstore/config
          deny:
            - pkg: klogfs
              desc: logstore/layout may not import it
        locks:
          list-mode: lax
          files: ["**/logstore/locks/*.go", "!$test"]
          deny:
            - pkg: klogfs
              desc: logstore/locks may not import it
        condition:
          list-mode: lax
          files: ["**/logstore/condition/*.go", "!$test"]
          allow:
            - klogfs/logstore/locks
          deny:
            - pkg: klogfs
              desc: logstore/condition may not import it
        logdir:
          list-mode: lax
          files: ["**/logstore/logdir/*.go", "!$test"]
          allow:
            - klogfs/logstore/disk
            - klogfs/logstore/layout
            - klogfs/logstore/locks
          deny:
            - pkg: klogfs
              desc: logstore/logdir may not import it
        format:
          list-mode: lax
          files: ["**/logstore/format/*.go", "!$test"]
          allow:
            - klogfs/batch
            - klogfs/internal/kafka/coordinator
            - klogfs/logstore/layout
            - klogfs/internal/base/usertext
          deny:
            - pkg: klogfs
              desc: logstore/format may not import it
        cache:
          list-mode: lax
          files: ["**/logstore/cache/*.go", "!$test"]
          allow:
            - klogfs/logstore/locks
          deny:
            - pkg: klogfs
              desc: logstore/cache may not import it
        files:
          list-mode: lax
          files: ["**/logstore/files/*.go", "!$test"]
          allow:
            - klogfs/logstore/disk
            - klogfs/logstore/layout
            - klogfs/logstore/locks
          deny:
            - pkg: klogfs
              desc: logstore/files may not import it
        segment:
          list-mode: lax
          files: ["**/logstore/segment/*.go", "!$test"]
          allow:
            - klogfs/batch
            - klogfs/logstore/disk
            - klogfs/index
            - klogfs/logstore/cache
            - klogfs/logstore/config
            - klogfs/logstore/files
            - klogfs/logstore/layout
            - klogfs/logstore/locks
          deny:
            - pkg: klogfs
              desc: logstore/segment may not import it
        record:
          list-mode: lax
          files: ["**/logstore/record/*.go", "!$test"]
          allow:
            - klogfs/batch
            - klogfs/logstore/disk
            - klogfs/logstore/format
            - klogfs/logstore/locks
            - klogfs/logstore/segment
          deny:
            - pkg: klogfs
              desc: logstore/record may not import it
        txn:
          list-mode: lax
          files: ["**/logstore/txn/*.go", "!$test"]
          allow:
            - klogfs/batch
            - klogfs/index
            - klogfs/logstore/config
            - klogfs/logstore/locks
            - klogfs/logstore/segment
          deny:
            - pkg: klogfs
              desc: logstore/txn may not import it
        partition:
          list-mode: lax
          files: ["**/logstore/partition/*.go", "!$test"]
          allow:
            - klogfs/batch
            - klogfs/logstore/disk
            - klogfs/index
            - klogfs/internal/base/timelimit
            - klogfs/logstore/condition
            - klogfs/logstore/config
            - klogfs/logstore/layout
            - klogfs/logstore/locks
            - klogfs/logstore/logdir
            - klogfs/logstore/record
            - klogfs/logstore/segment
            - klogfs/logstore/txn
          deny:
            - pkg: klogfs
              desc: logstore/partition may not import it
        clean:
          list-mode: lax
          files: ["**/logstore/clean/*.go", "!$test"]
          allow:
            - klogfs/batch
            - klogfs/index
            - klogfs/logstore/config
            - klogfs/logstore/layout
            - klogfs/logstore/locks
            - klogfs/logstore/partition
            - klogfs/logstore/segment
            - klogfs/logstore/txn
          deny:
            - pkg: klogfs
              desc: logstore/clean may not import it
        produce:
          list-mode: lax
          files: ["**/logstore/produce/*.go", "!$test"]
          allow:
            - klogfs/batch
            - klogfs/logstore/config
            - klogfs/logstore/format
            - klogfs/logstore/locks
            - klogfs/logstore/partition
            - klogfs/logstore/segment
            - klogfs/logstore/txn
            - klogfs/internal/base/usertext
            - klogfs/internal/base/timestamp
          deny:
            - pkg: klogfs
              desc: logstore/produce may not import it
        view:
          list-mode: lax
          files: ["**/logstore/view/*.go", "!$test"]
          allow:
            - klogfs/batch
            - klogfs/logstore/disk
            - klogfs/index
            - klogfs/internal/base/timelimit
            - klogfs/logstore/cache
            - klogfs/logstore/format
            - klogfs/logstore/layout
            - klogfs/logstore/locks
            - klogfs/logstore/partition
            - klogfs/logstore/segment
            - klogfs/internal/base/fingerprint
          deny:
            - pkg: klogfs
              desc: logstore/view may not import it
        textfile:
          list-mode: lax
          files: ["**/logstore/textfile/*.go", "!$test"]
          allow:
            - klogfs/logstore/locks
            - klogfs/logstore/partition
            - klogfs/logstore/view
          deny:
            - pkg: klogfs
              desc: logstore/textfile may not import it
        groups:
          list-mode: lax
          files: ["**/logstore/groups/*.go", "!$test"]
          allow:
            - klogfs/batch
            - klogfs/internal/kafka/coordinator
            - klogfs/logstore/config
            - klogfs/logstore/format
            - klogfs/logstore/layout
            - klogfs/logstore/locks
            - klogfs/logstore/partition
            - klogfs/logstore/produce
            - klogfs/logstore/textfile
            - klogfs/logstore/view
          deny:
            - pkg: klogfs
              desc: logstore/groups may not import it
        keys:
          list-mode: lax
          files: ["**/logstore/keys/*.go", "!$test"]
          allow:
            - klogfs/batch
            - klogfs/logstore/disk
            - klogfs/logstore/layout
            - klogfs/logstore/locks
            - klogfs/logstore/partition
            - klogfs/logstore/produce
            - klogfs/logstore/record
          deny:
            - pkg: klogfs
              desc: logstore/keys may not import it
        metalog:
          list-mode: lax
          files: ["**/logstore/metalog/*.go", "!$test"]
          allow:
            - klogfs/batch
            - klogfs/internal/kafka/coordinator
            - klogfs/logstore/layout
            - klogfs/logstore/locks
            - klogfs/logstore/partition
          deny:
            - pkg: klogfs
              desc: logstore/metalog may not import it
        raw:
          list-mode: lax
          files: ["**/logstore/raw/*.go", "!$test"]
          allow:
            - klogfs/logstore/disk
            - klogfs/logstore/files
            - klogfs/logstore/layout
            - klogfs/logstore/partition
            - klogfs/logstore/segment
          deny:
            - pkg: klogfs
              desc: logstore/raw may not import it
        check:
          list-mode: lax
          files: ["**/logstore/check/*.go", "!$test"]
          allow:
            - klogfs/batch
            - klogfs/logstore/disk
            - klogfs/index
            - klogfs/logstore/config
            - klogfs/logstore/layout
            - klogfs/logstore/logdir
            - klogfs/logstore/partition
            - klogfs/logstore/segment
          deny:
            - pkg: klogfs
              desc: logstore/check may not import it
        logstore:
          list-mode: lax
          files: ["**/logstore/*.go", "!$test"]
          allow:
            - klogfs/batch
            - klogfs/internal/base/timelimit
            - klogfs/logstore/disk
            - klogfs/logstore/
          deny:
            - pkg: klogfs
              desc: logstore may not import it
            - pkg: klogfs/logstore/check
              desc: logstore/check is for commands, a store does not check itself
        fs:
          list-mode: lax
          files: ["**/fs/*.go", "!$test"]
          allow:
            - klogfs/batch
            - klogfs/logstore/disk
            - klogfs/internal/mirror/status
            - klogfs/internal/source/remote
            - klogfs/internal/schema$
            - klogfs/internal/base/timelimit
            - klogfs/internal/base/timestamp
            - klogfs/internal/source/activity
            - klogfs/logstore$
            - klogfs/logstore/clean
            - klogfs/logstore/config
            - klogfs/logstore/format
            - klogfs/logstore/groups
            - klogfs/logstore/keys
            - klogfs/logstore/partition
            - klogfs/logstore/produce
            - klogfs/logstore/raw
            - klogfs/logstore/record
            - klogfs/logstore/textfile
            - klogfs/logstore/view
            - klogfs/internal/base/fingerprint
            - klogfs/fs/internal/program
            - klogfs/internal/base/usertext
          deny:
            - pkg: klogfs
              desc: fs may not import it
        shell:
          list-mode: lax
          files: ["**/internal/cli/complete/*.go", "**/internal/cli/manpage/*.go", "!$test"]
          deny:
            - pkg: klogfs
              desc: internal/cli/complete and internal/cli/manpage know shells and roff, and nothing of klogfs's commands
        cluster:
          list-mode: lax
          files: ["**/internal/kafka/cluster/*.go", "!$test"]
          allow:
            - klogfs/internal/kafka/login
            - klogfs/logstore/layout
            - klogfs/internal/base/usertext
          deny:
            - pkg: klogfs
              desc: internal/kafka/cluster knows nothing of stores
        clientconfig:
          list-mode: lax
          files: ["**/internal/kafka/login/*.go", "!$test"]
          allow:
            - klogfs/internal/base/usertext
          deny:
            - pkg: klogfs
              desc: internal/kafka/login only reads properties, certificates and keys
        schema-catalog:
          list-mode: lax
          files: ["**/internal/schema/catalog/*.go", "!$test"]
          allow:
            - klogfs/internal/schema$
          deny:
            - pkg: klogfs
              desc: internal/schema/catalog is given records, and knows nothing of logs
        schema-client:
          list-mode: lax
          files: ["**/internal/schema/client/*.go", "!$test"]
          allow:
            - github.com/twmb/franz-go/pkg/sr$
            - klogfs/internal/kafka/login
            - klogfs/internal/schema$
            - klogfs/internal/base/timelimit
          deny:
            - pkg: klogfs
              desc: internal/schema/client knows nothing of logs or brokers
            - pkg: github.com/twmb/franz-go
              desc: internal/schema/client speaks only HTTP
        usertext:
          list-mode: lax
          files: ["**/internal/base/usertext/*.go", "!$test"]
          deny:
            - pkg: klogfs
              desc: internal/base/usertext knows only text
        recording:
          list-mode: lax
          files: ["**/internal/test/recording/*.go", "!$test"]
          deny:
            - pkg: klogfs
              desc: internal/test/recording only draws text
        match:
          list-mode: lax
          files: ["**/internal/search/match/*.go", "!$test"]
          deny:
            - pkg: klogfs
              desc: internal/search/match only searches bytes
        remote:
          list-mode: lax
          files: ["**/internal/source/remote/*.go", "!$test"]
          allow:
            - klogfs/batch
            - klogfs/internal/kafka/cluster
            - klogfs/internal/base/timelimit
            - klogfs/logstore
            - klogfs/internal/base/fingerprint
          deny:
            - pkg: klogfs
              desc: internal/source/remote knows nothing of mounts or commands
        mirror:
          list-mode: lax
          files: ["**/internal/mirror/**", "!$test"]
          allow:
            - klogfs/batch
            - klogfs/internal/kafka/cluster
            - klogfs/internal/mirror/status
            - klogfs/logstore
          deny:
            - pkg: klogfs
              desc: internal/mirror may not import it
        top:
          list-mode: lax
          files: ["**/internal/top/**", "!$test"]
          allow:
            - klogfs/internal/mirror/status
            - klogfs/internal/base/timelimit
            - klogfs/internal/source/activity
            - klogfs/logstore/layout
            - klogfs/logstore/partition
          deny:
            - pkg: klogfs
              desc: internal/top knows samples, and nothing of stores or clusters
        search:
          list-mode: lax
          files: ["**/internal/search/*.go", "!$test"]
          allow:
            - klogfs/batch
            - klogfs/internal/search/match
            - klogfs/internal/base/usertext
            - klogfs/logstore$
            - klogfs/logstore/format
            - klogfs/logstore/partition
          deny:
            - pkg: klogfs
              desc: internal/search reads a Source, and knows nothing of clusters, mounts or commands
        schema:
          list-mode: lax
          files: ["**/internal/schema/*.go", "!$test"]
          allow:
            - klogfs/batch
            - klogfs/logstore/format
          deny:
            - pkg: klogfs
              desc: internal/schema has what the packages below it share
        registry:
          list-mode: lax
          files: ["**/internal/schema/registry/*.go", "!$test"]
          allow:
            - klogfs/batch
            - klogfs/internal/source/remote
            - klogfs/internal/schema
            - klogfs/internal/base/timelimit
            - klogfs/logstore$
            - klogfs/logstore/cache
            - klogfs/logstore/format
            - klogfs/logstore/partition
          deny:
            - pkg: klogfs
              desc: internal/schema/registry knows nothing of FUSE or commands
        avro:
          list-mode: lax
          files: ["**/internal/schema/avro/*.go", "!$test"]
          allow:
            - klogfs/internal/schema$
          deny:
            - pkg: klogfs
              desc: internal/schema/avro decodes one payload, and knows nothing of registries or logs
        sources:
          list-mode: lax
          files: ["**/internal/search/sources/*.go", "!$test"]
          allow:
            - klogfs/batch
            - klogfs/internal/source/remote
            - klogfs/internal/search$
            - klogfs/internal/base/timestamp
            - klogfs/logstore$
            - klogfs/logstore/layout
            - klogfs/logstore/partition
          deny:
            - pkg: klogfs
              desc: internal/search/sources adapts stores, clusters and mounts, and knows nothing of commands
        protobuf:
          list-mode: lax
          files: ["**/internal/schema/protobuf/*.go", "!$test"]
          allow:
            - klogfs/internal/schema$
          deny:
            - pkg: klogfs
              desc: internal/schema/protobuf decodes payloads, and knows nothing of logs or registries
        restore:
          list-mode: lax
          files: ["**/internal/restore/*.go", "!$test"]
          allow:
            - klogfs/batch
            - klogfs/internal/kafka/coordinator
            - klogfs/internal/mirror
            - klogfs/internal/restore/logcopy
            - klogfs/logstore
            - klogfs/internal/base/usertext
          deny:
            - pkg: klogfs
              desc: internal/restore may not import it
        logcopy:
          list-mode: lax
          files: ["**/internal/restore/logcopy/*.go", "!$test"]
          allow:
            - klogfs/batch
            - klogfs/index
            - klogfs/logstore/layout
            - klogfs/logstore/partition
            - klogfs/logstore/segment
            - klogfs/logstore/txn
          deny:
            - pkg: klogfs
              desc: internal/restore/logcopy knows one log, and nothing of stores or clusters
        protocol:
          list-mode: lax
          files: ["**/*.go", "!**/internal/kafka/cluster/*.go", "!**/internal/test/kafkatest/*.go", "!**/internal/schema/client/*.go", "!$test"]
          deny:
            - pkg: github.com/twmb/franz-go
              desc: only internal/kafka/cluster and tests speak Kafka's protocol
        fuse:
          list-mode: lax
          files: ["**/*.go", "!**/fs/*.go", "!**/internal/test/bench/**/*.go", "!**/internal/test/powercut/*.go", "!**/internal/test/e2e/posix_test.go"]
          deny:
            - pkg: github.com/hanwen/go-fuse
              desc: only fs, the floor in internal/test/bench, the disk in internal/test/powercut, and the POSIX tests of a mount know FUSE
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
      # A test's Close after what it tests adds nothing, and its tables are long.
      - path: _test\.go
        linters: [errcheck, funlen]
      - path-except: _test\.go
        text: each run of a test must get the same input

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
