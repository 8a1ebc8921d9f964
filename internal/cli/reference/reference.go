// Package reference generates the command reference, as Markdown and as a man page, from the command
// definitions.
package reference

import (
	"fmt"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

const intro = "The client is called `holdfast`, and is also available as `linstor`. " +
	"Commands and long options can be abbreviated to any unique prefix. `--dry-run` shows what a command would do."

// Markdown returns the reference as a Markdown document.
func Markdown(list []*cli.Command) string {
	var b strings.Builder
	b.WriteString("# Commands\n\nGenerated from the command definitions; do not edit. " + intro +
		"\n\n## Global options\n\n")
	writeTable(&b, cli.GlobalOptions())
	for _, d := range cli.Describe(list) {
		level := min(len(d.Path)+1, 3)
		fmt.Fprintf(&b, "\n%s %s\n\n%s", strings.Repeat("#", level), strings.Join(d.Path, " "), escapeCell(d.Short))
		if len(d.Aliases) > 0 {
			fmt.Fprintf(&b, " Aliases: `%s`.", strings.Join(d.Aliases, "`, `"))
		}
		b.WriteString("\n")
		if d.Spec == nil {
			continue
		}
		fmt.Fprintf(&b, "\n    linstor %s%s\n", strings.Join(d.Path, " "), synopsis(d.Spec))
		if isDRBDOptionsCommand(d) {
			b.WriteString("\nAccepts the DRBD options; `--help` lists them.\n")
			continue
		}
		if options := visibleArgs(d.Spec.Args()); len(options) > 0 {
			b.WriteString("\n")
			writeTable(&b, options)
		}
	}
	return b.String()
}

// isDRBDOptionsCommand reports whether a command accepts the DRBD options, which are too numerous to list.
func isDRBDOptionsCommand(d cli.CommandDescription) bool {
	return strings.HasPrefix(d.Name, "drbd-") && len(d.Spec.Args()) > 50
}

func visibleArgs(list []*args.Arg) (out []*args.Arg) {
	for _, a := range list {
		if !a.Hidden {
			out = append(out, a)
		}
	}
	return out
}

func writeTable(b *strings.Builder, list []*args.Arg) {
	b.WriteString("| argument | description |\n|-|-|\n")
	for _, a := range list {
		fmt.Fprintf(b, "| `%s` | %s |\n",
			strings.ReplaceAll(argSyntax(a), "|", `\|`), escapeCell(a.Help+choicesAndDefault(a)))
	}
}

func escapeCell(text string) string {
	return strings.NewReplacer("|", `\|`, "<", "&lt;", "\n", " ").Replace(text)
}

// argSyntax returns the syntax of an argument.
func argSyntax(a *args.Arg) string {
	if len(a.Names) == 0 {
		return a.Meta
	}
	out := strings.Join(a.Names, ", ")
	switch a.Arity {
	case args.One:
		out += " " + a.Meta
	case args.Optional:
		out += " [" + a.Meta + "]"
	case args.ZeroOrMore, args.OneOrMore:
		out += " " + a.Meta + " ..."
	}
	return out
}

func choicesAndDefault(a *args.Arg) string {
	out := ""
	if len(a.Choices) > 0 && len(a.Choices) <= 12 {
		out += "; one of " + strings.Join(a.Choices, ", ")
	}
	if a.Default != "" {
		out += "; default: " + a.Default
	}
	return out
}

// synopsis returns the positional arguments, preceded by "[options]" if the command has options.
func synopsis(s *args.Spec) string {
	out, options := "", ""
	for _, a := range visibleArgs(s.Args()) {
		if len(a.Names) > 0 {
			options = " [options]"
			continue
		}
		word := strings.ToUpper(a.Meta)
		switch a.Arity {
		case args.One:
			out += " " + word
		case args.OneOrMore:
			out += " " + word + " ..."
		case args.Optional:
			out += " [" + word + "]"
		default:
			out += " [" + word + " ...]"
		}
	}
	return options + out
}

// Man returns the reference as a man page.
func Man(list []*cli.Command) string {
	var b strings.Builder
	b.WriteString(".\\\" Generated from the command definitions; do not edit.\n" +
		".TH HOLDFAST 1 \"\" \"Holdfast\" \"User Commands\"\n.SH NAME\nholdfast, " +
		"linstor \\- manage a cluster's storage\n" +
		".SH SYNOPSIS\n.B holdfast\n[global options] COMMAND ...\n.SH DESCRIPTION\n" +
		escapeRoff(strings.ReplaceAll(intro, "`", "")) + "\n.SH OPTIONS\n")
	writeItems(&b, cli.GlobalOptions())
	b.WriteString(".SH COMMANDS\n")
	for _, d := range cli.Describe(list) {
		if d.Spec == nil && len(d.Sub) > 0 {
			fmt.Fprintf(&b, ".SS %s\n%s\n", escapeRoff(strings.Join(d.Path, " ")), escapeRoff(d.Short))
			continue
		}
		line := strings.Join(d.Path, " ")
		if d.Spec != nil {
			line += synopsis(d.Spec)
		}
		fmt.Fprintf(&b, ".PP\n.B %s\n.br\n%s\n", escapeRoff(line), escapeRoff(d.Short))
		if d.Spec != nil && !isDRBDOptionsCommand(d) {
			var options []*args.Arg
			for _, a := range visibleArgs(d.Spec.Args()) {
				if len(a.Names) > 0 {
					options = append(options, a)
				}
			}
			b.WriteString(".RS\n")
			writeItems(&b, options)
			b.WriteString(".RE\n")
		}
	}
	b.WriteString(".SH ENVIRONMENT\n.TP\n.B LS_CONTROLLERS\ncontrollers to use, separated by commas\n.TP\n" +
		".B LS_BEARER_TOKEN_FILE\nfile that contains the API token\n")
	return b.String()
}

func writeItems(b *strings.Builder, list []*args.Arg) {
	for _, a := range list {
		fmt.Fprintf(b, ".TP\n.B %s\n%s\n", escapeRoff(argSyntax(a)), escapeRoff(a.Help+choicesAndDefault(a)))
	}
}

// escapeRoff escapes text so that it is not interpreted as formatting.
func escapeRoff(text string) string {
	text = strings.NewReplacer(`\`, `\\`, "-", `\-`, "\n", " ").Replace(text)
	if strings.HasPrefix(text, ".") || strings.HasPrefix(text, "'") {
		text = `\&` + text
	}
	return text
}
