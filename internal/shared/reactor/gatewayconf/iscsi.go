package gatewayconf

import (
	"cmp"
	"crypto/md5"
	"fmt"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const iscsiPort = 3260

// SerialOf returns the SCSI serial number of a logical unit. The serial number is eight characters long,
// because VMware uses only the first eight characters to tell logical units apart.
func SerialOf(iqn string, number int) string {
	return fmt.Sprintf("%x", md5.Sum([]byte(iqn+"-"+strconv.Itoa(number))))[:8]
}

func iscsiAgents(t *model.Target, dev devicePathFunc) []agent {
	out := []agent{stateVolumeMountAgent(t, dev)}
	var portals []string
	for i, ip := range t.Addresses {
		out = append(out, portBlockAgent(fmt.Sprintf("pblock%d", i), ip, iscsiPort))
		portals = append(portals, portal(ip, iscsiPort))
	}
	for i, ip := range t.Addresses {
		out = append(out, serviceIPAgent(fmt.Sprintf("service_ip%d", i), ip))
	}
	target := agent{"iSCSITarget", "target", map[string]string{
		"iqn":                t.ID,
		"portals":            strings.Join(portals, " "),
		"incoming_username":  t.Username,
		"incoming_password":  t.Password,
		"allowed_initiators": strings.Join(t.Allowed, " "),
	}}
	out = append(out, withImplementation(t, target))
	for _, v := range t.Volumes {
		if v.Number == 0 {
			continue
		}
		out = append(out, withImplementation(t,
			agent{"iSCSILogicalUnit", fmt.Sprintf("lu%d", v.Number), map[string]string{
				"target_iqn": t.ID,
				"lun":        strconv.Itoa(v.Number),
				"path":       dev(v.Number),
				"product_id": cmp.Or(v.Product, v.Identity),
				"scsi_sn":    v.Identity,
			}}))
	}
	for i, ip := range t.Addresses {
		out = append(out, portUnblockAgent(t, fmt.Sprintf("portunblock%d", i), ip, iscsiPort))
	}
	return out
}

// withImplementation adds the server implementation that the user chose. Without it, the agent uses the first
// implementation that it finds.
func withImplementation(t *model.Target, a agent) agent {
	if t.Implementation != "" {
		a.params["implementation"] = t.Implementation
	}
	return a
}
