package route

import (
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// PropertyInfoReader returns the Read function of a properties/info endpoint.
func PropertyInfoReader(class prop.Class) func(*model.World, *Request) (any, error) {
	return func(*model.World, *Request) (any, error) { return prop.Infos(class), nil }
}
