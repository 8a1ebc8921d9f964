package access

import (
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"strconv"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/core/nodetoken"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// KeyTokensEnabled is the cluster property that enables token authentication even if the configuration sets the
// open mode.
const KeyTokensEnabled = model.KeyTokenAuthentication

const (
	mask = v1.MaskControllerConfig
)

func tokenRoutes() []route.Route {
	return []route.Route{
		route.Write("POST /v1/controller/auth/initialize-token-auth", initialize, route.Spec{
			Name: "Controller.InitTokenAuth", Access: authz.Administrators, Status: 201,
			Mask: mask | v1.MaskCreate, NoWait: true, BodyOptional: true,
			Summary: "Turn on token authentication and create a token.",
		}),
		route.Read("GET /v1/controller/auth/token", listTokens, route.Spec{
			Name: "Controller.Tokens", Access: authz.Administrators,
			Summary: "List API tokens, without their secrets.",
		}),
		route.Write("POST /v1/controller/auth/token", createToken, route.Spec{
			Access: authz.Administrators, Status: 201, Mask: mask | v1.MaskCreate, NoWait: true,
			Summary: "Create an API token.",
		}),
		route.Write("PUT /v1/controller/auth/token/{token}", modifyToken, route.Spec{
			Access: authz.Administrators, Mask: mask | v1.MaskModify, NoWait: true,
			Summary: "Change an API token.",
		}),
		route.Command("DELETE /v1/controller/auth/token/{token}", revokeToken, route.Spec{
			Access: authz.Administrators, Mask: mask | v1.MaskDelete, NoWait: true,
			Summary: "Revoke an API token.",
		}),
	}
}

func listTokens(w *model.World, _ *route.Request) (v1.AuthTokenListResponse, error) {
	out := v1.AuthTokenListResponse{List: []v1.AuthToken{}}
	for t := range w.Tokens.All {
		out.List = append(out.List, v1.AuthToken{
			ID:             t.ID,
			CreatedAt:      formatTime(&t.Created),
			IsActive:       !t.Inactive && t.Revoked == nil,
			DeletedAt:      formatTime(t.Revoked),
			ExpiresAt:      formatTime(t.Expires),
			Description:    t.Description,
			IpFilter:       t.Address,
			IsUserToken:    isUserToken(t),
			AddressOnly:    t.Hash == "",
			Role:           t.Role,
			ResourceGroups: t.Groups,
		})
	}
	out.Count = int64(len(out.List))
	return out, nil
}

func isUserToken(t *model.Token) bool { return t.Host == "" && t.NodeUUID == "" && t.Hash != "" }

func formatTime(t *time.Time) string {
	if t == nil {
		return ""
	}
	return t.UTC().Format(time.RFC3339)
}

func createToken(tx *model.Tx, _ *route.Request, in *v1.CreateAuthToken) ([]v1.ApiCallRc, error) {
	t := &model.Token{Description: in.Description, Address: in.IpFilter, Groups: in.ResourceGroups}
	if in.Description == "" {
		return nil, invalidFieldError("description", errors.New("it is empty"),
			"Describe the user or the purpose of the token.")
	}
	var err error
	if t.Role, err = parseRole(tx, in); err != nil {
		return nil, err
	}
	if t.Expires, err = parseExpiry(tx.Now, in.ExpiresAt); err != nil {
		return nil, err
	}
	if err := checkAddress(in.IpFilter); err != nil {
		return nil, err
	}
	if in.AddressOnly {
		return allowAddress(tx, t)
	}
	return []v1.ApiCallRc{add(tx, t)}, nil
}

// allowAddress adds an entry to the address allow-list. An address has one entry, so that deleting it ends
// the access.
func allowAddress(tx *model.Tx, t *model.Token) ([]v1.ApiCallRc, error) {
	addr, _ := netip.ParseAddr(t.Address)
	if isHost := addr.IsGlobalUnicast() || addr.IsLoopback(); !isHost || addr.Zone() != "" {
		return nil, invalidFieldError("ip_filter", errors.New("'"+t.Address+"' is not the address of a host"),
			"Specify the IP address from which the client connects.")
	}
	t.Address, t.Created = addr.Unmap().String(), tx.Now
	message := "Requests from " + t.Address + " have the role " + t.Role + ", without credentials."
	for old := range tx.Tokens.All {
		if old.Hash != "" || old.Address != t.Address || !old.Valid(tx.Now) {
			continue
		}
		same := *t
		same.ID, same.Created, same.Description = old.ID, old.Created, old.Description
		if reflect.DeepEqual(&same, old) {
			return []v1.ApiCallRc{apicall.Info(v1.InfoNoop, message)}, nil
		}
		return nil, invalidFieldError("ip_filter",
			fmt.Errorf("%s is already on the allow-list with other settings (role %s)", t.Address, old.Role),
			fmt.Sprintf("Remove that entry first with 'holdfast token delete %d'.", old.ID))
	}
	tx.AddToken(t)
	return []v1.ApiCallRc{apicall.Info(v1.Created, message)}, nil
}

// parseRole returns the role of a new token. Clients that do not support roles create administrator tokens.
func parseRole(tx *model.Tx, in *v1.CreateAuthToken) (string, error) {
	if in.Role == "" {
		in.Role = authz.Administrator.String()
		if in.ResourceGroups != nil {
			in.Role = authz.Operator.String()
		} else if in.AddressOnly {
			in.Role = authz.Platform.String()
		}
	}
	role, err := authz.ParseRole(in.Role)
	if err != nil {
		return "", invalidFieldError("role", err,
			"Use receiver, reader, pool-creator, platform, operator, provisioner or administrator.")
	}
	// An empty list, as from a filter that matched nothing, must not give an operator all groups.
	isLimited := len(in.ResourceGroups) > 0 || (in.ResourceGroups != nil && role == authz.Operator)
	if err := authz.CheckRole(role, in.ResourceGroups, isLimited); err != nil {
		return "", invalidFieldError("resource_groups", err,
			"Specify resource groups for a receiver, optionally for an operator, and for no other role.")
	}
	for _, g := range in.ResourceGroups {
		if _, ok := tx.Groups.Get(g); !ok {
			return "", apicall.NotFound(v1.FailNotFoundResourceGroup, "resource group '"+g+"'", "RscGrp", g)
		}
	}
	return role.String(), nil
}

// add generates and stores a token, and returns the response that contains it.
func add(tx *model.Tx, t *model.Token) v1.ApiCallRc {
	text := model.EncodeToken(tx.Random(model.TokenBytes))
	t.Hash, t.Created = model.HashToken(text), tx.Now
	tx.AddToken(t)
	return v1.ApiCallRc{RetCode: v1.Created, Message: "New token '" + t.Description + "' created.",
		Details:    "The token is shown only once.",
		Correction: "Store it where only authorized users can read it.",
		ObjRefs:    map[string]string{"token": text, "id": strconv.FormatInt(t.ID, 10)}}
}

// dateLength is the length of a date. LINSTOR's clients append a time, which is ignored.
const dateLength = len(time.DateOnly)

// parseExpiry parses an expiry date. The token expires at the start of that day in UTC.
func parseExpiry(now time.Time, text string) (*time.Time, error) {
	if text == "" {
		return nil, nil
	}
	at, err := time.Parse(time.DateOnly, text[:min(len(text), dateLength)])
	if err != nil {
		return nil, invalidFieldError("expires_at", errors.New("'"+text+"' is not a valid date"),
			"Use the format YYYY-MM-DD.")
	}
	if !at.After(now) {
		return nil, invalidFieldError("expires_at", errors.New("the date is not in the future"),
			"Specify a later date, or omit it.")
	}
	return &at, nil
}

func checkAddress(text string) error {
	if text == "" {
		return nil
	}
	if _, err := netip.ParseAddr(text); err != nil {
		return invalidFieldError("ip_filter", errors.New("'"+text+"' is not a valid IP address"),
			"Specify a single address without a mask or a port.")
	}
	return nil
}

func invalidFieldError(field string, cause error, fix string) error {
	return apierror.New(v1.FailInvalidConfig, "The token settings are not valid.").
		Because("field '%s': %v", field, cause).Fix("%s", fix)
}

// find returns a copy of the token in a request.
func find(tx *model.Tx, r *route.Request) (*model.Token, error) {
	id, err := strconv.ParseInt(r.Param("token"), 10, 64)
	if err == nil {
		if t, ok := tx.Token(id); ok && t.Revoked == nil {
			next := *t
			return &next, nil
		}
	}
	// LINSTOR has no code for tokens, and uses the code for nodes.
	return nil, apierror.New(v1.FailNotFoundNode, "Token %s does not exist.", r.Param("token")).
		Because("no token has this ID, or it was revoked").Fix("See 'token list' for the IDs.")
}

func modifyToken(tx *model.Tx, r *route.Request, in *v1.ModifyAuthToken) ([]v1.ApiCallRc, error) {
	t, err := find(tx, r)
	if err != nil {
		return nil, err
	}
	if err := checkAddress(in.IpFilter); err != nil {
		return nil, err
	}
	if in.Description != "" {
		t.Description = in.Description
	}
	if in.IpFilter != "" {
		t.Address = in.IpFilter
	}
	if in.IsActive != nil {
		t.Inactive = !*in.IsActive
	}
	tx.PutToken(t)
	return []v1.ApiCallRc{apicall.Info(v1.Modified, "Token '"+t.Description+"' modified.")}, nil
}

func revokeToken(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	t, err := find(tx, r)
	if err != nil {
		message := "Token " + r.Param("token") + " does not exist or is already revoked."
		return []v1.ApiCallRc{apicall.Info(v1.WarnNotFound, message)}, nil //nolint:nilerr // Deletion is idempotent.
	}
	now := tx.Now
	t.Revoked = &now
	tx.PutToken(t)
	rc := apicall.Info(v1.Deleted, "Token '"+t.Description+"' revoked; it can no longer be used.")
	if t.Hash == "" {
		rc.Message = "The allow-list entry for " + t.Address + " was removed."
	}
	if t.NodeUUID != "" {
		rc.Details = "The node gets a new token, unless its property " + prop.KeyNodeToken + " is false."
	}
	return []v1.ApiCallRc{rc}, nil
}

// initialize implements the request with which LINSTOR's clients enable token authentication. Afterward,
// tokens are required even in the open mode. The response contains the first token.
func initialize(tx *model.Tx, _ *route.Request, in *v1.InitAuthTokenRequest) ([]v1.ApiCallRc, error) {
	if in.OnlySatellites {
		nodetoken.RevokeAll(tx)
		rc := apicall.Info(v1.Modified, "The node tokens were revoked; the nodes that had a token get a new one.")
		rc.Details = "To give other nodes a token, set the property " + prop.KeyNodeToken + " to true."
		return []v1.ApiCallRc{rc}, nil
	}
	for t := range tx.Tokens.All {
		if isUserToken(t) && t.Valid(tx.Now) && tx.Props()[KeyTokensEnabled] == "True" {
			return []v1.ApiCallRc{{
				RetCode:    v1.WarnNoEffect,
				Message:    "Token authentication is already enabled; nothing was changed.",
				Correction: "Use 'token create' to create another token.",
			}}, nil
		}
	}
	props := map[string]string{KeyTokensEnabled: "True"}
	for k, v := range tx.Props() {
		if k != KeyTokensEnabled {
			props[k] = v
		}
	}
	tx.SetController(&model.Controller{Props: props})
	name := in.Description
	if name == "" {
		name = "init-client"
	}
	return []v1.ApiCallRc{add(tx, &model.Token{Description: name, Role: authz.Administrator.String()})}, nil
}
