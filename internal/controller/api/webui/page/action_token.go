package page

import (
	"net/url"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

func addTokenAction() Action {
	return Action{
		Name:   "add-token",
		Button: "Create token",
		Back:   settingsLink,
		Title:  func(url.Values) string { return "New token" },
		Text:   "A token gives a person or a program access to the API and the web UI. It is shown only once.",
		Fields: tokenFields,
		Call: func(v url.Values) (Call, []FieldError) {
			body := v1.CreateAuthToken{Description: strings.TrimSpace(v.Get("description")),
				ResourceGroups: splitList(v.Get("groups"))}
			o := options{values: v, args: []string{"holdfast", "token", "create", body.Description}}
			for _, option := range []struct {
				name string
				to   *string
			}{{"role", &body.Role}, {"expires", &body.ExpiresAt}, {"address", &body.IpFilter}} {
				if value := o.text(option.name); value != nil {
					*option.to = *value
				}
			}
			if len(body.ResourceGroups) > 0 {
				o.args = append(append(o.args, "--resource-groups"), body.ResourceGroups...)
			}
			// The role is required, because the API's default is administrator.
			invalid := checkRequired(v, "description", "role")
			if v.Get("groups") != "" && len(body.ResourceGroups) == 0 {
				invalid = append(invalid, FieldError{"groups",
					"This names no resource group. Enter one, or empty the field for a token without restriction."})
			}
			return Call{Method: "POST", Path: apiPath("controller", "auth", "token"), Body: body,
				Command: commandLine(o.args...)}, invalid
		},
	}
}

func tokenFields(Facts, url.Values) []Field {
	return []Field{
		{Name: "description", Label: "Description", Kind: "text", Help: "Who or what uses the token"},
		{Name: "role", Label: "Role", Kind: "select", Options: []Option{
			{"reader", "reader: changes nothing"}, {"operator", "operator: manages volumes"},
			{"administrator", "administrator: may do everything"}, {"platform", "platform"},
			{"provisioner", "provisioner"}, {"pool-creator", "pool-creator"}, {"receiver", "receiver"}}},
		{Name: "groups", Label: "Resource groups", Kind: "text",
			Help: "Restricts an operator or a receiver to these groups, separated by commas"},
		{Name: "expires", Label: "Expires on", Kind: "text", Help: "A date in the form YYYY-MM-DD; empty for never"},
		{Name: "address", Label: "Address", Kind: "text", Help: "The only IP address that may use it; empty for any"},
	}
}

// NewToken returns the token that the action has created, or "". Only the response to that request contains it.
func (p ActionPage) NewToken() string {
	for _, m := range p.Results {
		if token := m.ObjRefs["token"]; token != "" {
			return token
		}
	}
	return ""
}
