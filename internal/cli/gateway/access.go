package gateway

import (
	"context"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

const addressHelp = "addresses with the length of their prefix, such as 10.0.0.99/24, separated by commas"

// accessOptions say who may use a target, and which software serves it.
func (p protocol) accessOptions(s *args.Spec) {
	switch p.kind {
	case client.GatewayISCSI:
		s.Opt("-u,--username", "name that initiators log in with")
		s.Opt("-p,--password", "password that initiators log in with; it is asked for if it is left out").Maybe().Secret()
		s.Opt("--allowed-initiators", "initiators that may log in, separated by commas; empty for all")
		s.Opt("--implementation", "software that serves the target").Choose("iet", "tgt", "lio", "lio-t", "scst")
	case client.GatewayNFS:
		s.Opt("--allowed-ips", "networks that may mount it, separated by commas; empty for all")
		s.Opt("--implementation", "NFS server; a cluster with several NFS targets needs ganesha").Choose("kernel", "ganesha")
	}
}

// access is a target with its name, its addresses and the values of accessOptions.
func (p protocol) access(c *cli.Call, addresses string) (t v1.GatewayTarget, err error) {
	list := func(option string) []string {
		if !c.V.Given(option) {
			return nil
		}
		return append([]string{}, words(c.V.Str(option))...)
	}
	t.ServiceIPs, t.Implementation = words(addresses), c.V.Str("implementation")
	if p.kind != client.GatewayISCSI && len(t.ServiceIPs) == 1 {
		t.ServiceIP, t.ServiceIPs = t.ServiceIPs[0], nil
	}
	switch id := c.V.Str(p.id); p.kind {
	case client.GatewayISCSI:
		t.IQN, t.AllowedInitiators, t.Username = id, list("allowed-initiators"), c.V.Str("username")
		t.Password, _, err = c.Secret("password", "Password of the initiators: ")
	case client.GatewayNFS:
		t.Name, t.AllowedIPs = id, list("allowed-ips")
	case client.GatewayNVMe:
		t.NQN = id
	}
	return t, err
}

func (p protocol) modify() *cli.Command {
	return &cli.Command{
		Name: "modify", Short: "Changes the addresses of a target, or who may use it; clients pause as in a move.",
		Args: func(s *args.Spec) {
			s.Opt("--service-ips", addressHelp)
			p.accessOptions(s)
			s.Pos(p.id, "the target")
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			t, err := p.access(c, c.V.Str("service-ips"))
			if err != nil {
				return err
			}
			api, err := c.API()
			if err != nil {
				return err
			}
			r, err := api.Gateway.Modify(ctx, p.kind, idOf(t), t, c.Opts()...)
			return p.answer(c, r, err, idOf(t), "modified")
		},
	}
}
