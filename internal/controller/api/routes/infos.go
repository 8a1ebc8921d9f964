package routes

import (
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Infos returns the Read function of a properties/info endpoint.
func Infos(class prop.Class) func(*model.World, *Request) (any, error) {
	return func(*model.World, *Request) (any, error) { return prop.Infos(class), nil }
}
