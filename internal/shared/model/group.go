package model

import v1 "github.com/holdfast-storage/holdfast/api/v1"

// Group is a resource group: the template and the placement policy for its resource definitions.
type Group struct {
	Name        string
	UUID        string
	Description string            `json:",omitempty"`
	Props       map[string]string `json:",omitempty"`
	// Filter is the placement policy.
	Filter v1.AutoSelectFilter
	// PeerSlots is the number of DRBD bitmap slots for new definitions; 0 selects the default.
	PeerSlots int           `json:",omitempty"`
	Volumes   []VolumeGroup `json:",omitempty"`
}

// VolumeGroup is the template for one volume of a resource group's definitions.
type VolumeGroup struct {
	Number int
	UUID   string
	Props  map[string]string `json:",omitempty"`
	// Gross is set if sizes refer to the backing volume instead of the usable size.
	Gross bool `json:",omitempty"`
}

// Volume returns the volume group with the given number.
func (g *Group) Volume(number int) (VolumeGroup, bool) {
	for _, v := range g.Volumes {
		if v.Number == number {
			return v, true
		}
	}
	return VolumeGroup{}, false
}

// PlaceCount returns the desired number of diskful replicas, or 0 if it is not set.
func (g *Group) PlaceCount() int {
	if g.Filter.PlaceCount == nil {
		return 0
	}
	return int(*g.Filter.PlaceCount)
}
