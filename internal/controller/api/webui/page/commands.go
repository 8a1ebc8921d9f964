package page

import "regexp"

// quotedCommand matches the start of a command of the CLI in quotes. A quoted name has no space.
var quotedCommand = regexp.MustCompile(`(^|[\s(])'((?:adopt|advise|apply|backup|cluster|completion|controller|` +
	`docker-volume|doctor|drbd-proxy|encryption|error-reports|event|exit|explain|export|file|gateway|` +
	`gen-zsh-completer|help|interactive|key-value-store|list-commands|node|node-connection|notification|operation|` +
	`orphan|physical-storage|platform|reactor|rebalance|recover|remote|resource|resource-connection|` +
	`resource-definition|resource-group|schedule|scrub|snapshot|sos-report|space-reporting|status|storage-pool|token|` +
	`top|trash|upgrade|version|volume|volume-definition|volume-group|watch) )`)

// WithProgramName makes the commands in a correction ready to paste. The API omits the name of the program, because
// it may also be installed as linstor.
func WithProgramName(text string) string {
	return quotedCommand.ReplaceAllString(text, "$1'holdfast $2")
}
