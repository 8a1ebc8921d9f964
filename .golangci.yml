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
    sloglint:
      no-global: all
      static-msg: true
  exclusions:
    # Output to a terminal or buffer, and closing what was only read.
    presets: [std-error-handling]
    rules:
      - path: _test\.go
        linters: [errcheck, funlen, unparam]
      # The same for the tests that providers share, which are in no test file.
      - path: ^internal/satellite/provider/providertest/
        linters: [errcheck]
      # Only that a killed command has ended matters; assigning its error to nothing is
      # an issue too.
      - path: ^internal/satellite/oshost/command\.go$
        source: case <-ended
        linters: [errcheck]
      # A call of a test's helper says what it is about, also where all say the same.
      - path: ^test/
        linters: [unparam]

issues:
  # Otherwise some of many alike are not shown.
  max-same-issues: 0
  max-issues-per-linter: 0

formatters:
  enable: [gofmt]
