package cli

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"unicode"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
	"github.com/holdfast-storage/holdfast/internal/cli/table"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
)

// Call is one invocation of a command.
type Call struct {
	App     *App
	Env     *Env
	Globals Globals
	// Args holds the command's arguments.
	Args *args.Values
	// Path is the command's full name.
	Path []string
	// PlacementOnly reduces the plan of a dry run to the placer's decisions, warnings and errors.
	PlacementOnly bool

	globalValues *args.Values // the parsed global options, from which Globals is built
	conf         config
	ownedClient  *client.Client
	curlPrinted  bool // a curl command was printed
	// tokenFileErr is the reason why no token was sent. It is reported if the controller requires one.
	tokenFileErr error
}

// Prog returns the name of the binary for use in messages.
func (c *Call) Prog() string { return c.App.Prog }

// Printf writes to standard output.
func (c *Call) Printf(format string, a ...any) { fmt.Fprintf(c.Env.Out, format, a...) }

// Warnf prints a warning to standard error, where it does not disturb a script that reads the output.
func (c *Call) Warnf(format string, a ...any) {
	text := fmt.Sprintf(format, a...)
	if c.IsLinstor() {
		fmt.Fprintf(c.Env.Err, "%s %s\n", c.Paint("WARNING:", table.Yellow), text)
		return
	}
	c.ShowReply(v1.ApiCallRc{RetCode: v1.MaskWarn, Message: text})
}

// ShowProgress shows one line on a terminal, in place of the previous one. An empty line removes it.
func (c *Call) ShowProgress(line string) {
	if c.Env.OutTTY && !c.Globals.MachineReadable {
		// The last column stays empty, so that the cursor does not move to the next line.
		c.Printf("%s%.*s", table.ClearLine, c.Env.Width-1, line)
	}
}

// Table returns a table that honors the global options and the command's --pastable option.
func (c *Call) Table() *table.Table {
	plain := c.Args.Bool("pastable")
	return table.New(table.Options{UTF8: !c.Globals.NoUTF8 && !plain, Color: c.useColor() && !plain})
}

func (c *Call) useColor() bool { return c.Env.OutTTY && !c.Globals.NoColor }

// Paint colors text if color is enabled.
func (c *Call) Paint(text string, color table.Color) string {
	return table.Paint(text, color, c.useColor())
}

// Opts returns the request options for a change: extra, plus client.DryRun if --dry-run was given.
func (c *Call) Opts(extra ...client.Option) []client.Option {
	if c.Globals.DryRun {
		extra = append(extra, client.DryRun())
	}
	return extra
}

// API returns the client for the controllers. An interactive session shares one client.
func (c *Call) API() (*client.Client, error) {
	if s := c.App.session.client; s != nil {
		return s, nil
	}
	if c.ownedClient != nil {
		return c.ownedClient, nil
	}
	api, err := c.connect()
	if err != nil {
		return nil, err
	}
	c.ownedClient = api
	if c.Globals.Verbose && !c.Globals.Curl {
		if _, err := api.Controller.Version(context.Background()); err != nil {
			return nil, err
		}
		fmt.Fprintf(c.Env.Out, "Connected to %s\n", api.Endpoint())
	}
	return api, nil
}

func (c *Call) close() {
	if c.ownedClient != nil {
		c.ownedClient.Close()
	}
}

func (c *Call) connect() (*client.Client, error) {
	// An empty --controllers, as from an unset shell variable, must not send the command to the default
	// controller.
	if len(c.Globals.Controllers) == 0 && c.globalValues != nil && c.globalValues.Given("controllers") {
		return nil, Exitf(ExitArgs, "Error: --controllers is empty; specify a controller or omit the option")
	}
	cfg := client.Config{
		Controllers:       c.Globals.Controllers,
		Timeout:           c.Globals.Timeout,
		UserAgent:         "holdfast/" + c.ClientVersion(),
		User:              c.Globals.User,
		Password:          c.Globals.Password,
		AllowInsecureAuth: c.Globals.AllowInsecureAuth,
		Transport:         c.Env.Transport,
	}
	if c.Globals.Timeout == 0 {
		cfg.Timeout = -1
	}
	if c.Globals.Curl {
		cfg.Transport = &curlTransport{call: c}
		cfg.User, cfg.Password = "", ""
		return client.New(cfg)
	}
	var err error
	if cfg.TLS, err = c.tlsConfig(); err != nil {
		return nil, err
	}
	if c.Globals.User != "" && c.Globals.CAFile == "" && !c.Globals.AllowInsecureAuth {
		c.Warnf("Without --cafile, any host that poses as the controller can receive your password.")
	}
	if c.Globals.User != "" && c.Globals.Password == "" {
		if cfg.Password, err = c.PromptSecret("--password", "Password: "); err != nil {
			return nil, err
		}
	}
	if cfg.User == "" {
		if cfg.Token, err = c.token(); err != nil {
			return nil, err
		}
	}
	return client.New(cfg)
}

// tlsConfig returns the TLS configuration. Like the linstor client, it verifies the controller's certificate
// only if a CA is given, because clusters commonly use self-issued certificates.
func (c *Call) tlsConfig() (*tls.Config, error) {
	cfg := &tls.Config{InsecureSkipVerify: c.Globals.CAFile == ""}
	if c.Globals.CAFile != "" {
		pem, err := os.ReadFile(c.Globals.CAFile)
		if err != nil {
			return nil, fmt.Errorf("cannot read --cafile: %w", err)
		}
		cfg.RootCAs = x509.NewCertPool()
		if !cfg.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("--cafile %s contains no PEM certificate", c.Globals.CAFile)
		}
	}
	if c.Globals.CertFile != "" {
		key := c.Globals.KeyFile
		if key == "" {
			key = c.Globals.CertFile
		}
		pair, err := tls.LoadX509KeyPair(c.Globals.CertFile, key)
		if err != nil {
			return nil, fmt.Errorf("cannot read --certfile and --keyfile: %w", err)
		}
		cfg.Certificates = []tls.Certificate{pair}
	}
	return cfg, nil
}

// token returns the API token from the file named in the environment or, by default, from this host's token
// file. Only some users can read the host's token file, so a permission error on it is ignored.
func (c *Call) token() (string, error) {
	if c.Globals.AuthToken != "" {
		return c.Globals.AuthToken, nil
	}
	if name := c.Env.Getenv(client.TokenFileEnv); name != "" {
		text, err := os.ReadFile(name)
		if os.IsNotExist(err) {
			// The controller decides whether a token is required.
			c.tokenFileErr = fmt.Errorf("the token file %s, named by %s, does not exist", name, client.TokenFileEnv)
			return "", nil
		}
		if err != nil {
			return "", fmt.Errorf("cannot read the token file named by %s: %w", client.TokenFileEnv, err)
		}
		token := client.ParseToken(text)
		if token == "" || strings.ContainsFunc(token, unicode.IsControl) {
			c.tokenFileErr = fmt.Errorf("the token file %s, named by %s, does not contain exactly one token",
				name, client.TokenFileEnv)
			return "", nil
		}
		return token, nil
	}
	text, err := c.Env.Files.Read(strings.TrimPrefix(c.hostTokenFile(), "/"))
	if os.IsNotExist(err) || os.IsPermission(err) {
		c.tokenFileErr = fmt.Errorf("cannot read the token file %s (%w), and %s is not set", client.TokenFile,
			errors.Unwrap(err), client.TokenFileEnv)
		return "", nil
	}
	if err != nil {
		return "", fmt.Errorf("cannot read the token file: %w", err)
	}
	return client.ParseToken(text), nil
}

// hostTokenFile returns the file with root's token if the user can read it, and otherwise that of the node's token.
func (c *Call) hostTokenFile() string {
	if _, err := c.Env.Files.Read(strings.TrimPrefix(client.RootTokenFile, "/")); err == nil {
		return client.RootTokenFile
	}
	return client.TokenFile
}

// ClientVersion returns the version number of the client.
func (c *Call) ClientVersion() string {
	s, _, _ := strings.Cut(c.App.Version, ";")
	if f := strings.Fields(s); len(f) > 0 {
		return f[len(f)-1]
	}
	return "dev"
}

// Secret returns the value of an option, and prompts for it if the option was given without a value. ok is
// false if the option was not given.
func (c *Call) Secret(dest, prompt string) (value string, ok bool, err error) {
	if !c.Args.Given(dest) {
		return "", false, nil
	}
	if s := c.Args.Str(dest); s != "" {
		return s, true, nil
	}
	value, err = c.PromptSecret("--"+dest, prompt)
	return value, true, err
}

// PromptSecret reads a secret from the terminal. If that fails, the error suggests passing the secret on the
// command line as argument.
func (c *Call) PromptSecret(argument, prompt string) (string, error) {
	secret, err := c.Env.ReadPassword(prompt)
	if err != nil {
		return "", fmt.Errorf("cannot prompt for the secret: %w; pass it as %s", err, argument)
	}
	return secret, nil
}

// HasFlag reports whether the flags of an API object contain flag.
func HasFlag(flags []string, flag string) bool {
	return slices.Contains(flags, flag)
}

// ParseLayers parses a comma-separated list of layers. It returns nil if the option is absent, and an empty list
// if its value is empty.
func (c *Call) ParseLayers(dest string) ([]v1.LayerType, error) {
	if !c.Args.Given(dest) {
		return nil, nil
	}
	list := []v1.LayerType{}
	for name := range strings.SplitSeq(c.Args.Str(dest), ",") {
		if name = strings.ToUpper(strings.TrimSpace(name)); name == "" {
			continue
		}
		if _, known := capability.LayerOf(v1.LayerType(name)); !known {
			return nil, Usagef("Error: Layer name '%s' not valid. Possible layers: %s",
				name, strings.ToLower(capability.LayerNames()))
		}
		list = append(list, v1.LayerType(name))
	}
	return list, nil
}
