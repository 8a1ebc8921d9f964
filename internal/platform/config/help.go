package config

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
)

// writeOptions prints the common options and those of the daemon.
func (s *settings) writeOptions(w io.Writer) {
	all := append([]option{
		{
			env:   dirVariable,
			long:  "config-directory",
			short: "c",
			arg:   "DIR",
			help:  "directory of the configuration file (default " + DefaultDir + ")",
		},
		{long: "set", arg: "KEY=VALUE", help: "set any key of the configuration file"},
	}, s.options...)
	all = append(all, option{long: "version", short: "v", help: "show the version"},
		option{long: "help", short: "h", help: "show this help"})
	tw := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for _, o := range all {
		if o.hidden || o.long == "" {
			continue
		}
		name := "    --" + o.long
		if o.short != "" {
			name = "-" + o.short + ", --" + o.long
		}
		if o.arg != "" {
			name += " " + o.arg
		}
		text := o.help
		if o.env != "" {
			text += " [" + o.env + "]"
		}
		fmt.Fprintf(tw, "  %s\t%s\n", name, strings.TrimSpace(text))
	}
	tw.Flush()
	fmt.Fprintf(w, "\nEvery key can also be set with an environment variable, such as %s for http.port.\nPrecedence, "+
		"from lowest to highest: default, environment, file, command line.\n", EnvName("http.port"))
}
