package cli

import (
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

// Globals holds the global options, which precede the object on the command line.
type Globals struct {
	NoColor         bool
	NoUTF8          bool
	WarnAsError     bool
	Curl            bool
	Controllers     []string
	MachineReadable bool
	OutputV0        bool
	Verbose         bool
	DryRun          bool
	Timeout         time.Duration
	User            string
	Password        string
	CertFile        string
	KeyFile         string
	CAFile          string
	// AllowInsecureAuth allows a password over plain HTTP.
	AllowInsecureAuth bool
	// AuthToken takes precedence over the token files.
	AuthToken string
}

const defaultTimeoutSeconds = 300

// globalSpec declares the global options. If stopAtCommand is true, parsing stops at the first word of the
// command.
func globalSpec(prog string, stopAtCommand bool) *args.Spec {
	s := &args.Spec{Prog: prog, StopAtPositional: stopAtCommand}
	s.Flag("--version,-v", "show the program's version number and exit")
	s.Flag("--no-color", "disable colored output")
	s.Flag("--no-utf8", "draw tables with ASCII characters")
	s.Flag("--warn-as-error", "exit with an error code if there is a warning")
	s.Flag("--curl", "print the equivalent curl commands instead of sending requests")
	s.Opt("--controllers", "comma-separated controllers, such as linstor://host1:port,host2; overrides LS_CONTROLLERS")
	s.Flag("-m,--machine-readable", "print JSON")
	if !IsLinstor(prog) {
		s.Flag("--json", "print one JSON object with the fields ok, messages and result")
	}
	s.Opt("--output-version", "version of the JSON format; can also be set with LS_OUTPUT_VERSION").Choose("v0", "v1")
	s.Flag("--verbose,-V", "print which controller is used")
	s.Opt("-t,--timeout", "seconds to wait for a response").Range(0, 1<<31-1)
	s.Flag("--disable-config", "do not read configuration files")
	s.Opt("--user,-u", "user name")
	s.Opt("--password,-P", "password; prompted for if omitted").Secret()
	s.Opt("--auth-token", "API token; set it in the configuration file, where other users cannot see it").Secret()
	s.Opt("--certfile", "client certificate")
	s.Opt("--keyfile", "key of the client certificate")
	s.Opt("--cafile", "CA that must have signed the controller's certificate")
	s.Flag("--allow-insecure-auth", "allow sending a password without TLS")
	s.Flag("--dry-run",
		"show what a command would do, on which nodes and with which commands, without changing anything")
	return s
}

// globals converts the parsed global options.
func (a *App) globals(v *args.Values) Globals {
	g := Globals{
		NoColor:           v.Bool("no-color") || a.Env.Getenv("NO_COLOR") != "",
		NoUTF8:            v.Bool("no-utf8") || !a.Env.UTF8,
		WarnAsError:       v.Bool("warn-as-error"),
		Curl:              v.Bool("curl"),
		MachineReadable:   v.Bool("machine-readable") || a.report != nil,
		OutputV0:          a.Env.Getenv("LS_OUTPUT_VERSION") == "v0",
		Verbose:           v.Bool("verbose"),
		DryRun:            v.Bool("dry-run"),
		Timeout:           defaultTimeoutSeconds * time.Second,
		User:              v.Str("user"),
		Password:          v.Str("password"),
		AuthToken:         v.Str("auth-token"),
		CertFile:          v.Str("certfile"),
		KeyFile:           v.Str("keyfile"),
		CAFile:            v.Str("cafile"),
		AllowInsecureAuth: v.Bool("allow-insecure-auth"),
	}
	if s := v.Str("output-version"); s != "" {
		g.OutputV0 = s == "v0"
	}
	if a.report != nil {
		g.OutputV0 = false
	}
	if v.Given("timeout") {
		g.Timeout = time.Duration(v.Int("timeout")) * time.Second
	}
	for c := range strings.SplitSeq(v.Str("controllers"), ",") {
		if c = strings.TrimSpace(c); c != "" {
			g.Controllers = append(g.Controllers, c)
		}
	}
	return g
}
