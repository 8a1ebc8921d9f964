package bootstrap

import (
	"fmt"
	"io/fs"
	"net"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/holdfast-storage/holdfast/internal/shared/hostcheck"
)

// findingsOf returns a host's problems and the checks that did not pass, and reports whether the host can be
// installed. Missing packages are omitted because the installation provides them.
func findingsOf(h *host, problems []string) (findings []string, ready bool) {
	ready = len(problems) == 0
	for _, p := range problems {
		findings = append(findings, hostcheck.Result{Name: "host", Status: hostcheck.Failed, Message: p}.String())
	}
	for _, r := range h.report.Results {
		if r.Status != hostcheck.OK && r.Package == "" {
			findings = append(findings, r.String())
			ready = ready && r.Status != hostcheck.Failed
		}
	}
	return findings, ready
}

// printFindings prints each finding once, under the names of the hosts that have it. byHost has the order of
// in.hosts.
func (in *Installer) printFindings(byHost [][]string) {
	var headings []string
	sections := map[string][]string{}
	for _, finding := range slices.Concat(byHost...) {
		var targets []string
		for i, h := range in.hosts {
			if slices.Contains(byHost[i], finding) {
				targets = append(targets, h.target)
			}
		}
		heading := strings.Join(targets, ", ")
		if sections[heading] == nil {
			headings = append(headings, heading)
		}
		if !slices.Contains(sections[heading], finding) {
			sections[heading] = append(sections[heading], finding)
		}
	}
	for _, heading := range headings {
		text := strings.Join(sections[heading], "\n")
		fmt.Fprintf(in.Out, "\n%s:\n  %s\n", heading, strings.ReplaceAll(text, "\n", "\n  "))
	}
}

func (in *Installer) printPlan() {
	if in.Local {
		in.printLocalPlan()
		return
	}
	fmt.Fprintf(in.Out, "\nPlan for Holdfast %s:\n\n", in.Version)
	w := tabwriter.NewWriter(in.Out, 0, 0, 2, ' ', 0)
	fmt.Fprintf(w, "  NODE\tADDRESS\tPACKAGES\tSTORAGE POOL %q\n", hostcheck.StoragePool)
	for _, h := range in.hosts {
		pool := in.describePool(h)
		packages := strings.Join(append(h.packages(), h.missingPackages()...), ", ")
		fmt.Fprintf(w, "  %s\t%s\t%s\t%s\n", h.name, h.address, strings.ReplaceAll(packages, "holdfast-", ""), pool)
	}
	_ = w.Flush() // like the other output
	fmt.Fprintf(in.Out, "\n  Create the resource group %q (replicas: %d), unless it exists.\n"+
		"  Write to a test volume, read it back on the other nodes, and delete it.\n\n",
		resourceGroup, in.groupReplicas())
	if _, err := fs.Stat(in.Release, checksumFile); err != nil {
		fmt.Fprintf(in.Out, "Warning: the release files are not verified, because %s is missing.\n\n", checksumFile)
	}
	if len(in.hosts) < maxGroupReplicas {
		fmt.Fprint(in.Out, "Warning: volumes need three nodes to fail over safely. You can add nodes later.\n\n")
	}
}

func (in *Installer) groupReplicas() int { return min(len(in.hosts), maxGroupReplicas) }

func (in *Installer) printNextSteps() {
	if in.Local {
		in.printLocalNextSteps()
		return
	}
	fmt.Fprintf(in.Out, `
The cluster is ready. As root on %s:

  holdfast volume create myvolume 1G --group %s    # create a volume
  holdfast status                                          # show the cluster's health
  holdfast token create NAME                               # create a token for the web UI

Web UI: https://%s/ (self-signed certificate)
`, in.first().name, resourceGroup, net.JoinHostPort(in.first().address, "3371"))
}
