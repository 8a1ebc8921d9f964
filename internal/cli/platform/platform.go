// Package platform implements the command that prepares a cluster for the driver of a virtualization platform.
package platform

import (
	"cmp"
	"context"
	"maps"
	"net/netip"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// driver describes what the storage driver of a platform needs.
type driver struct {
	// group is the group of the driver's service user. It is empty if the driver runs as root.
	group string
	// addressesOf names the hosts that must be on the allow-list, if the node token is not sufficient.
	addressesOf string
	// role replaces the role "platform" for the allow-list.
	role string
	// readsSnapshots is set if the driver opens the devices of LVM snapshots.
	readsSnapshots bool
	nextStep       string
}

func drivers() map[string]driver {
	return map[string]driver{
		"proxmox":    {nextStep: "Add a drbd section to /etc/pve/storage.cfg."},
		"openstack":  {group: "cinder", nextStep: "Add the backend to cinder.conf, and restart cinder-volume."},
		"opennebula": {group: "oneadmin", nextStep: "Create the datastores with onedatastore."},
		"incus":      {nextStep: "Start Incus with " + client.TokenFileEnv + "=" + client.TokenFile + "."},
		"cloudstack": {addressesOf: "the management servers and the KVM hosts", readsSnapshots: true,
			nextStep: "Add a primary storage with the provider Linstor."},
		"xcp-ng": {addressesOf: "all hosts of the pool, 127.0.0.1 and ::1", role: "administrator",
			nextStep: "Create the storage repository with xe sr-create."},
	}
}

// Command returns the platform command.
func Command() *cli.Command {
	return &cli.Command{Name: "platform", Short: "Connects virtualization platforms.", Sub: []*cli.Command{{
		Name:  "setup",
		Short: "Gives the storage driver of a platform access to the cluster.",
		Args: func(s *args.Spec) {
			s.Opt("--address", "IP addresses of hosts whose processes all get access without credentials").OneOrMore()
			s.Opt("--group", "group that may read the node tokens; the default is that of the driver's user")
			s.Pos("platform", "name of the platform").Choose(slices.Sorted(maps.Keys(drivers()))...)
		},
		Run: setUp,
	}}}
}

func setUp(ctx context.Context, c *cli.Call) error {
	name, addresses := c.Args.Str("platform"), c.Args.List("address")
	d := drivers()[name]
	if err := d.checkAddresses(addresses); err != nil {
		return err
	}
	api, err := c.API()
	if err != nil {
		return err
	}
	current, err := api.Controller.Properties(ctx)
	if err != nil {
		return err
	}
	props, err := d.properties(current, c.Args.Str("group"), len(addresses) == 0)
	if err != nil {
		return err
	}
	allow := func(address string, opts ...client.Option) (*client.Reply, error) {
		entry := v1.CreateAuthToken{Description: name, IpFilter: address, AddressOnly: true, Role: d.role}
		return api.Controller.CreateToken(ctx, entry, opts...)
	}
	// The setup takes several requests. An address that the controller refuses must not leave it half done.
	for _, address := range addresses {
		if c.Globals.Curl {
			break
		}
		if _, err := allow(address, client.DryRun()); err != nil {
			return err
		}
	}
	if len(props) > 0 {
		change := v1.ControllerPropsModify{OverrideProps: props}
		if err := c.ShowChange(api.Controller.Modify(ctx, change, c.Opts()...)); err != nil {
			return err
		}
	}
	if len(addresses) > 0 {
		err = c.ChangeEach(addresses, func(address string) (*client.Reply, error) {
			return allow(address, c.Opts()...)
		})
	}
	if isQuiet := c.Globals.MachineReadable || c.Globals.Curl || c.Globals.DryRun; err == nil && !isQuiet {
		group := cmp.Or(props[prop.KeyNodeTokenGroup], current[prop.KeyNodeTokenGroup], "holdfast")
		d.printSummary(c, group, strings.EqualFold(current[prop.KeyNodeToken], "false"))
	}
	return err
}

// checkAddresses validates all addresses before anything is changed.
func (d driver) checkAddresses(addresses []string) error {
	if d.addressesOf != "" && len(addresses) == 0 {
		return cli.Usagef("Error: This driver cannot use the node token; pass --address with the IP addresses of %s",
			d.addressesOf)
	}
	for _, text := range addresses {
		addr, _ := netip.ParseAddr(text)
		if isHost := addr.IsGlobalUnicast() || addr.IsLoopback(); !isHost || addr.Zone() != "" {
			return cli.Usagef("Error: --address %q is not the IP address of a host; omit masks and ports", text)
		}
	}
	return nil
}

// properties returns the controller properties to set. group is the value of --group.
func (d driver) properties(current map[string]string, group string, usesToken bool) (map[string]string, error) {
	const keyOptions, activate = "StorDriver/LvcreateSnapshotOptions", "--ignoreactivationskip"
	out := map[string]string{}
	if usesToken && current[prop.KeyNodeToken] == "" { // an administrator's choice is kept
		out[prop.KeyNodeToken] = "true"
	}
	if d.readsSnapshots && !strings.Contains(current[keyOptions], activate) {
		out[keyOptions] = strings.TrimSpace(current[keyOptions] + " " + activate)
	}
	if old := current[prop.KeyNodeTokenGroup]; group == "" && d.group != "" && cmp.Or(old, d.group) != d.group {
		return nil, cli.Usagef("Error: The group %[1]s would lose access to the node tokens; pass --group %[2]s to "+
			"replace it, or add the user %[2]s to it and pass --group %[1]s", old, d.group)
	}
	if group = cmp.Or(group, d.group); group != "" {
		out[prop.KeyNodeTokenGroup] = group
	}
	return out, nil
}

func (d driver) printSummary(c *cli.Call, group string, tokensDisabled bool) {
	usesToken := len(c.Args.List("address")) == 0
	if usesToken && tokensDisabled {
		c.Printf("Warning: Node tokens are disabled by default. The driver has no access until you run this for each "+
			"of its nodes:\n    holdfast node set-property NODE %s true\n", prop.KeyNodeToken)
	}
	if usesToken {
		c.Printf("Each satellite writes its token to %[1]s, unless authentication is off\n"+
			"or the property "+prop.KeyNodeToken+" is false.\n"+
			"Root can read it, and so can the group %[2]s on the nodes that have that group.\n"+
			"The token can change or delete any volume. On nodes without the driver, set that property to false.\n"+
			"Check the file on the driver's host with: ls -l %[1]s\n", client.TokenFile, group)
	}
	c.Printf("If access.mode is 'certificate', the driver needs a client certificate instead.\n")
	c.Printf("Next step: %s\n", d.nextStep)
}
