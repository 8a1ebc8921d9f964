version: "2"

linters:
  default: standard
  enable:
    - errorlint
    - fatcontext
    - funlen
    - godot
    - modernize
    - revive
    - sloglint
    - unparam
    - usestdlibvars
    - wastedassign
  settings:
    errcheck:
      # These methods modify the error in place and return it only for chaining.
      exclude-functions:
        - (*github.com/holdfast-storage/holdfast/internal/platform/apierror.Error).Because
        - (*github.com/holdfast-storage/holdfast/internal/platform/apierror.Error).Fix
        - (*github.com/holdfast-storage/holdfast/internal/platform/apierror.Error).Detail
        - (*github.com/holdfast-storage/holdfast/internal/platform/apierror.Error).Ref
        - (*github.com/holdfast-storage/holdfast/internal/platform/apierror.Error).Wrap
        - (*github.com/holdfast-storage/holdfast/internal/platform/apierror.Error).WithStatus
    funlen:
      lines: 70
      statements: -1
    revive:
      rules:
        - name: exported
    modernize:
      # Concatenating a few strings in a loop is clearer than a strings.Builder.
      disable: [stringsbuilder]
    sloglint:
      no-global: all
      static-msg: true
  exclusions:
    # Ignore errors from printing, and from closing files that were only read.
    presets: [std-error-handling]
    rules:
      - path: _test\.go
        linters: [errcheck, funlen, unparam]
      # The providers' shared test suite is not in _test.go files.
      - path: ^internal/satellite/provider/providertest/
        linters: [errcheck]
      # Only the exit of a killed command matters, not its error.
      - path: ^internal/satellite/oshost/command\.go$
        source: case <-done
        linters: [errcheck]
      # These forward messages of libraries, which are not constant.
      - path: ^internal/(platform/logging/http|controller/store/etcd/embedded/zap)\.go$
        linters: [sloglint]
      # Test helpers take their subject as an argument even if all callers pass the same value.
      - path: ^test/
        linters: [unparam]

issues:
  # Report every finding.
  max-same-issues: 0
  max-issues-per-linter: 0

formatters:
  enable: [gofmt]
