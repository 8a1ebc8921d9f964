package model

// Property keys of DRBD's quorum option. KeyQuorumSetBy is "user" on the level on which a user has set the option.
const (
	KeyQuorum      = "DrbdOptions/Resource/quorum"
	KeyQuorumSetBy = "Internal/Drbd/QuorumSetBy"
)

// UserQuorum returns the quorum option of a definition if a user controls it. The value may then be empty.
func (w *World) UserQuorum(d *Definition) (value string, isSet bool) {
	for _, l := range w.Scope(d).DefinitionOptions() {
		if l.Props[KeyQuorumSetBy] == "user" {
			return l.Props[KeyQuorum], true
		}
	}
	return "", false
}
