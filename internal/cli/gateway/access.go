package gateway

import (
	"context"
	"encoding/json"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

const addressHelp = "comma-separated addresses in CIDR notation, such as 10.0.0.99/24"

// accessOptions declares the options that control access to a target and select its implementation.
func (p protocol) accessOptions(s *args.Spec) {
	switch p.kind {
	case client.GatewayISCSI:
		s.Opt("-u,--username", "user name with which initiators log in")
		s.Opt("-p,--password", "password with which initiators log in; prompted for if no value is given").
			Optional().Secret()
		s.Opt("--allowed-initiators", "comma-separated initiators that may log in; empty allows all")
		s.Opt("--implementation", "software that serves the target").Choose("iet", "tgt", "lio", "lio-t", "scst")
	case client.GatewayNFS:
		s.Opt("--allowed-ips", "comma-separated networks that may mount the export; empty allows all")
		s.Opt("--implementation", "NFS server; a cluster with several NFS targets needs ganesha").
			Choose("kernel", "ganesha")
	case client.GatewayNVMe:
		s.Opt("--allowed-initiators", "comma-separated host NQNs that may connect; empty allows all")
		s.Opt("--allowed-ips", "comma-separated networks that may connect; empty allows all")
	}
}

// targetFromArgs returns a target with its name, its addresses and the options of accessOptions.
func (p protocol) targetFromArgs(c *cli.Call, addresses string) (t v1.GatewayTarget, err error) {
	list := func(option string) []string {
		if !c.Args.Given(option) {
			return nil
		}
		return append([]string{}, splitList(c.Args.Str(option))...)
	}
	t.ServiceIPs, t.Implementation = splitList(addresses), c.Args.Str("implementation")
	if p.kind != client.GatewayISCSI && len(t.ServiceIPs) == 1 {
		t.ServiceIP, t.ServiceIPs = t.ServiceIPs[0], nil
	}
	switch id := c.Args.Str(p.idArg); p.kind {
	case client.GatewayISCSI:
		t.IQN, t.AllowedInitiators, t.Username = id, list("allowed-initiators"), c.Args.Str("username")
		t.Password, _, err = c.Secret("password", "Initiator password: ")
	case client.GatewayNFS:
		t.Name, t.AllowedIPs = id, list("allowed-ips")
		warnIfWidened(c, t)
	case client.GatewayNVMe:
		t.NQN, t.AllowedInitiators, t.AllowedIPs = id, list("allowed-initiators"), list("allowed-ips")
		warnIfWidened(c, t)
	}
	return t, err
}

func warnIfWidened(c *cli.Call, t v1.GatewayTarget) {
	if c.IsLinstor() {
		return
	}
	for _, text := range t.WidenedClients() {
		c.Warnf("%s", text)
	}
}

// warnIfOpen warns about a target without access control, which is the default of linstor-gateway.
func (p protocol) warnIfOpen(c *cli.Call, t v1.GatewayTarget) {
	if !t.TrustsNames() {
		return
	}
	var fix string
	switch modify := "Restrict it with 'holdfast gateway " + p.name + " modify " + idOf(t); p.kind {
	case client.GatewayISCSI:
		fix = modify + " --allowed-initiators IQN --username USER --password'."
	case client.GatewayNFS, client.GatewayNVMe:
		fix = modify + " --allowed-ips NETWORK'."
	}
	condition := ""
	if !t.IsOpen() {
		condition = " if it claims an allowed name"
	}
	c.Warnf("Every host that can reach target '%s' can read and overwrite its data%s.\n%s", idOf(t), condition, fix)
}

func (p protocol) modify() *cli.Command {
	return &cli.Command{
		Name:  "modify",
		Short: "Changes the addresses or access rules of a target. The clients' I/O pauses briefly, as in a failover.",
		Args: func(s *args.Spec) {
			s.Opt("--service-ips", addressHelp)
			p.accessOptions(s)
			s.Pos(p.idArg, "the target")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			t, err := p.targetFromArgs(c, c.Args.Str("service-ips"))
			if err != nil {
				return err
			}
			api, err := c.API()
			if err != nil {
				return err
			}
			r, err := api.Gateway.Modify(ctx, p.kind, idOf(t), t, c.Opts()...)
			// Only the response has the settings that the request leaves unchanged.
			var modified v1.GatewayTarget
			if err == nil && json.Unmarshal(r.Raw, &modified) == nil && idOf(modified) != "" {
				p.warnIfOpen(c, modified)
			}
			return p.showResult(c, r, err, idOf(t), "modified")
		},
	}
}
