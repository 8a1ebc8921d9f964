package name

import (
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
)

// CheckStack validates and normalizes a layer stack, top layer first. If STORAGE is missing, it is added at
// the bottom with a warning. An empty stack stays empty and means that no stack was specified.
func CheckStack(stack []v1.LayerType) ([]v1.LayerType, []v1.ApiCallRc, *apierror.Error) {
	if len(stack) == 0 {
		return nil, nil, nil
	}
	out := make([]v1.LayerType, len(stack), len(stack)+1)
	for i, l := range stack {
		out[i] = v1.LayerType(strings.ToUpper(string(l)))
		if _, known := capability.LayerOf(out[i]); !known {
			return nil, nil, apierror.New(v1.FailInvalidLayerKind, "'%s' is not a layer.", printable(string(l))).
				Because("field 'layer_stack' has an unknown value").
				Fix("Use %s, top to bottom.", capability.LayerNames())
		}
	}
	var warnings []v1.ApiCallRc
	if !slices.Contains(out, v1.LayerTypeStorage) {
		out = append(out, v1.LayerTypeStorage)
		warnings = append(warnings, v1.ApiCallRc{RetCode: v1.WarnStorageKindAdded,
			Message:    "The layer STORAGE was added at the bottom of the layer stack.",
			Cause:      "Every stack ends with the layer STORAGE.",
			Correction: "Specify STORAGE last in the layer list."})
	}
	if apiErr := checkOrder(out); apiErr != nil {
		return nil, nil, apiErr
	}
	return out, warnings, nil
}

func checkOrder(stack []v1.LayerType) *apierror.Error {
	for i, l := range stack {
		if slices.Contains(stack[:i], l) {
			return invalidStack(stack, "the layer %s is listed twice", "List each layer only once.", l)
		}
	}
	for i, l := range stack[:len(stack)-1] {
		layer, _ := capability.LayerOf(l)
		if len(layer.Below) == 0 {
			return invalidStack(stack, "the layer %s is not the last one", "Put it at the end.", l)
		}
		if next := stack[i+1]; !slices.Contains(layer.Below, next) {
			apiErr := invalidStack(stack, "the layer "+string(next)+" cannot be directly below %s", "", l)
			return apiErr.Fix("Below %s use one of: %s.", l, JoinLayers(layer.Below, ", "))
		}
	}
	return nil
}

func invalidStack(stack []v1.LayerType, reason, correction string, l v1.LayerType) *apierror.Error {
	return apierror.New(v1.FailInvalidLayerStack, "The layer stack %s is invalid.", JoinLayers(stack, ",")).
		Because("field 'layer_stack': "+reason, l).Fix("%s", correction)
}

// JoinLayers formats a stack, top layer first, with sep between the layers.
func JoinLayers(stack []v1.LayerType, sep string) string {
	parts := make([]string, len(stack))
	for i, l := range stack {
		parts[i] = string(l)
	}
	return strings.Join(parts, sep)
}

// ChooseStack returns the effective layer stack: the first non-empty stack of the request, the definition and
// the group. If all are empty, it returns the default stack, which includes LUKS if encrypted is set.
func ChooseStack(request, definition, group []v1.LayerType, encrypted bool) []v1.LayerType {
	for _, s := range [][]v1.LayerType{request, definition, group} {
		if len(s) > 0 {
			return s
		}
	}
	if encrypted {
		return []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeLuks, v1.LayerTypeStorage}
	}
	return []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage}
}
