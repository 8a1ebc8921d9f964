package desired

import "github.com/holdfast-storage/holdfast/api/link/v1"

// peerVolumes returns the peer-device options that are set for individual volumes. They take precedence over
// the options of the connection.
func (s *scope) peerVolumes(a, b *replica) map[int][]link.DRBDOption {
	const namespace = "DrbdOptions/PeerDevice/"
	var out map[int][]link.DRBDOption
	for _, vd := range s.d.Volumes {
		inA, inB := s.volumeScope(a, &vd), s.volumeScope(b, &vd)
		if opts := options(namespace, inA.PeerVolumeOptions(&inB)); opts != nil {
			if out == nil {
				out = map[int][]link.DRBDOption{}
			}
			out[vd.Number] = opts
		}
	}
	return out
}
