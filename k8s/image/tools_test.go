package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestSatelliteTools compares the commands in the satellite's source with the tools of its image.
func TestSatelliteTools(t *testing.T) {
	// These tools serve the gateway and its part of an SOS report. The gateway needs the host's systemd, so
	// it does not run in pods.
	hostOnly := []string{"drbd-reactorctl", "ip6tables", "iptables", "journalctl", "ping", "rpc.nfsd", "systemctl",
		"systemd-run"}
	// 'node check' runs these to inspect the host's own services and configuration, and its disks before an
	// installation. A pod does neither.
	hostOnly = append(hostOnly, "cmp", "firewall-cmd", "lvmconfig", "multipath", "timedatectl", "ufw")
	commands := commandsIn(satelliteSource(t))
	delete(commands, "adjust") // a subcommand of drbdadm, in a variable named argv
	for _, known := range []string{"flock", "lvextend", "mkfs.xfs", "getent", "zpool"} {
		if commands[known] == "" {
			t.Errorf("the search does not find %s", known)
		}
	}
	for _, tool := range slices.Sorted(maps.Keys(commands)) {
		if !slices.Contains(satelliteTools(), tool) && !slices.Contains(hostOnly, tool) {
			t.Errorf("package %s runs %s, which satelliteTools does not list", commands[tool], tool)
		}
	}
}

// satelliteSource parses the satellite packages that use the host interface.
func satelliteSource(t *testing.T) []*ast.File {
	t.Helper()
	list := exec.Command("go", "list", "-deps", "-f",
		`{{range .Imports}}{{if eq . "github.com/holdfast-storage/holdfast/internal/shared/hostio"}}`+
			`{{range $.GoFiles}}{{$.Dir}}/{{.}}{{"\n"}}{{end}}{{end}}{{end}}`, "./cmd/holdfast-satellite")
	list.Dir = "../.."
	paths, err := list.Output()
	check(t, err)
	var files []*ast.File
	for path := range strings.FieldsFuncSeq(string(paths), func(r rune) bool { return r == '\n' }) {
		f, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		check(t, err)
		files = append(files, f)
	}
	return files
}

// commandsIn maps each literal that starts a command line to a package that contains it. By convention, a
// command line is a variable, field or parameter named argv, and a command name is a parameter named tool.
func commandsIn(files []*ast.File) map[string]string {
	positions := commandParameters(files)
	executable := regexp.MustCompile(`^[a-z][a-z0-9_.-]+$`)
	found := map[string]string{}
	for _, f := range files {
		record := func(e ast.Expr) {
			if word := firstWord(e); executable.MatchString(word) {
				found[word] = f.Name.Name
			}
		}
		ast.Inspect(f, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.CallExpr:
				if i, ok := positions[qualifiedName(f, n.Fun)]; ok && i < len(n.Args) {
					record(n.Args[i])
				}
			case *ast.AssignStmt:
				if isCommand(n.Lhs[0]) {
					record(n.Rhs[0])
				}
			case *ast.KeyValueExpr:
				if isCommand(n.Key) {
					record(n.Value)
				}
			}
			return true
		})
	}
	return found
}

// commandParameters returns the position of the parameter argv or tool, by package and function.
func commandParameters(files []*ast.File) map[string]int {
	positions := map[string]int{"hostio.Command": 0}
	for _, f := range files {
		for _, d := range f.Decls {
			fn, ok := d.(*ast.FuncDecl)
			if !ok {
				continue
			}
			var names []ast.Expr
			for _, field := range fn.Type.Params.List {
				for _, name := range field.Names {
					names = append(names, name)
				}
			}
			if i := slices.IndexFunc(names, isCommand); i >= 0 {
				positions[f.Name.Name+"."+fn.Name.Name] = i
			}
		}
	}
	return positions
}

func qualifiedName(f *ast.File, function ast.Expr) string {
	switch e := function.(type) {
	case *ast.Ident:
		return f.Name.Name + "." + e.Name
	case *ast.SelectorExpr:
		if e.Sel.Name == "Command" {
			return "hostio.Command"
		}
		return f.Name.Name + "." + e.Sel.Name
	}
	return ""
}

func isCommand(e ast.Expr) bool {
	id, ok := e.(*ast.Ident)
	return ok && slices.Contains([]string{"argv", "Argv", "tool"}, id.Name)
}

// firstWord returns the literal at the start of a string, a slice, or a call of append or slices.Concat.
func firstWord(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.BasicLit:
		return strings.Trim(e.Value, `"`)
	case *ast.CompositeLit:
		if len(e.Elts) > 0 {
			return firstWord(e.Elts[0])
		}
	case *ast.CallExpr:
		if len(e.Args) > 0 {
			return firstWord(e.Args[0])
		}
	}
	return ""
}
