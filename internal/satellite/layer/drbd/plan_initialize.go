package drbd

import (
	"fmt"
	"strconv"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// initialize declares the volumes UpToDate that all nodes have added without data.
func (p *planner) initialize() error {
	for _, v := range p.w.Resource.volumes() {
		mode := p.w.Meta[v.Number].Initialize
		d, exists := p.device(v.Number)
		isPlanned := p.w.Preview && !exists
		if mode == "" || (d.Disk != drbd.DiskInconsistent && !isPlanned) {
			continue
		}
		if !isPlanned && !p.arePeersBlank(v.Number) {
			p.wait("Volume %d becomes UpToDate once the connected nodes have added it.", v.Number)
			continue
		}
		option := "--force-resync"
		if mode == drbd.StartSkip {
			option = "--clear-bitmap"
		}
		p.addCommand(provider.EffectModify, fmt.Sprintf("declare the new volume %d UpToDate", v.Number),
			"drbdsetup", "new-current-uuid", strconv.Itoa(v.Minor), option)
	}
	return nil
}

// arePeersBlank reports whether each Primary has a volume, and no peer has data for it. One peer must have it if
// there are any, because only then does DRBD refuse to initialize a disk that has ever had data.
func (p *planner) arePeersBlank(volume int) bool {
	hasWitness := len(p.diskfulPeers()) == 0
	for _, l := range p.o.State.Connections {
		switch peer := l.Volumes[volume]; {
		case hasNoData(peer.Disk):
			hasWitness = true
		case l.PeerRole == drbd.RolePrimary || peer.Replication != "Off":
			return false
		}
	}
	return hasWitness
}
