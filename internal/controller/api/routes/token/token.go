// Package token is the API of the tokens that clients show to be known. Only a hash of
// each is kept: the answer to its creation is the only place where a token stands.
package token

import (
	"errors"
	"net/netip"
	"strconv"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/apicall"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// KeyEnabled is the cluster's property that asks for tokens where the configuration lets
// everybody in.
const KeyEnabled = model.KeyTokens

const (
	path = "/controller/auth"
	mask = v1.MaskControllerConfig
)

// Routes lists the calls of the object.
func Routes() []routes.Route {
	return []routes.Route{
		{Method: "POST", Path: path + "/initialize-token-auth", Success: 201, Mask: mask | v1.MaskCreate, NoWait: true,
			Body: routes.New[v1.InitAuthTokenRequest], Optional: true, Write: initialise},
		{Method: "GET", Path: path + "/token", Read: list},
		{Method: "POST", Path: path + "/token", Success: 201, Mask: mask | v1.MaskCreate, NoWait: true,
			Body: routes.New[v1.CreateAuthToken], Write: create},
		{Method: "PUT", Path: path + "/token/{token}", Mask: mask | v1.MaskModify, NoWait: true,
			Body: routes.New[v1.ModifyAuthToken], Write: modify},
		{Method: "DELETE", Path: path + "/token/{token}", Mask: mask | v1.MaskDelete, NoWait: true, Write: revoke},
	}
}

func list(w *model.World, _ *routes.Request) (any, error) {
	out := v1.AuthTokenListResponse{List: []v1.AuthToken{}}
	for t := range w.Tokens.All {
		out.List = append(out.List, v1.AuthToken{ID: t.ID, CreatedAt: stamp(&t.Created), IsActive: !t.Inactive && t.Revoked == nil,
			DeletedAt: stamp(t.Revoked), ExpiresAt: stamp(t.Expires), Description: t.Description, IpFilter: t.Address,
			IsUserToken: t.Host == "", Role: t.Role, ResourceGroups: t.Groups})
	}
	out.Count = int64(len(out.List))
	return out, nil
}

func stamp(t *time.Time) string {
	if t == nil {
		return ""
	}
	return t.UTC().Format(time.RFC3339)
}

func create(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	in := r.Body.(*v1.CreateAuthToken)
	t := &model.Token{Description: in.Description, Address: in.IpFilter, Groups: in.ResourceGroups}
	if in.Description == "" {
		return nil, invalid("description", errors.New("it is empty"), "Say who or what the token is for.")
	}
	var err error
	if t.Role, err = role(tx, in); err != nil {
		return nil, err
	}
	if t.Expires, err = expiry(tx.Now, in.ExpiresAt); err != nil {
		return nil, err
	}
	if err := checkAddress(in.IpFilter); err != nil {
		return nil, err
	}
	return []v1.ApiCallRc{add(tx, t)}, nil
}

// role is that of a new token. Clients that know no roles make administrators' tokens.
func role(tx *model.Tx, in *v1.CreateAuthToken) (string, error) {
	if in.Role == "" {
		in.Role = authz.Administrator.String()
		if len(in.ResourceGroups) > 0 {
			in.Role = authz.Operator.String()
		}
	}
	role, err := authz.ParseRole(in.Role)
	if err != nil {
		return "", invalid("role", err, "Use reader, pool-creator, operator, provisioner or administrator.")
	}
	if err := authz.CheckRole(role, in.ResourceGroups, len(in.ResourceGroups) > 0); err != nil {
		return "", invalid("resource_groups", err, "Use the role operator, or leave the resource groups out.")
	}
	for _, g := range in.ResourceGroups {
		if _, ok := tx.Groups.Get(g); !ok {
			return "", apicall.NotFound(v1.FailNotFoundResourceGroup, "resource group '"+g+"'", "RscGrp", g)
		}
	}
	return role.String(), nil
}

// add stores a token and answers its text.
func add(tx *model.Tx, t *model.Token) v1.ApiCallRc {
	text := authz.Token(tx.Random(authz.TokenBytes))
	t.Hash, t.Created = authz.HashToken(text), tx.Now
	tx.AddToken(t)
	return v1.ApiCallRc{RetCode: v1.Created, Message: "New token '" + t.Description + "' created.",
		Details:    "The token is shown only now.",
		Correction: "Keep it where only those can read it who may use it.",
		ObjRefs:    map[string]string{"token": text, "id": strconv.FormatInt(t.ID, 10)}}
}

// dateLength is that of a date: upstream's clients send a time behind it, which has never
// counted.
const dateLength = len(time.DateOnly)

// expiry reads a date: the token ends when that day begins in UTC.
func expiry(now time.Time, text string) (*time.Time, error) {
	if text == "" {
		return nil, nil
	}
	at, err := time.Parse(time.DateOnly, text[:min(len(text), dateLength)])
	if err != nil {
		return nil, invalid("expires_at", errors.New("'"+text+"' is no date"), "Write it as YYYY-MM-DD.")
	}
	if !at.After(now) {
		return nil, invalid("expires_at", errors.New("that day has begun already"), "Give a later day, or none.")
	}
	return &at, nil
}

func checkAddress(text string) error {
	if text == "" {
		return nil
	}
	if _, err := netip.ParseAddr(text); err != nil {
		return invalid("ip_filter", errors.New("'"+text+"' is no IP address"), "Give one address, without a mask or a port.")
	}
	return nil
}

func invalid(field string, why error, fix string) error {
	return apierror.New(v1.FailInvalidRequest, "The token cannot be like this.").Because("field '%s': %v", field, why).Fix("%s", fix)
}

// find gives a copy of the token that a call names.
func find(tx *model.Tx, r *routes.Request) (*model.Token, error) {
	id, err := strconv.ParseInt(r.Param("token"), 10, 64)
	if err == nil {
		if t, ok := tx.Token(id); ok && t.Revoked == nil {
			next := *t
			return &next, nil
		}
	}
	return nil, apierror.New(v1.FailNotFoundCryptKey, "There is no token %s.", r.Param("token")).
		Because("no token has this number, or it was revoked").Fix("See 'token list' for the numbers.")
}

func modify(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	in := r.Body.(*v1.ModifyAuthToken)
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

func revoke(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	t, err := find(tx, r)
	if err != nil {
		return nil, err
	}
	now := tx.Now
	t.Revoked = &now
	tx.PutToken(t)
	return []v1.ApiCallRc{apicall.Info(v1.Deleted, "Token '"+t.Description+"' revoked; nobody can use it any more.")}, nil
}

// initialise is how upstream's clients begin to use tokens: it asks for them where the
// configuration lets everybody in, and gives the caller the first one.
func initialise(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	in := r.Body.(*v1.InitAuthTokenRequest)
	if in.OnlySatellites {
		return []v1.ApiCallRc{apicall.Info(v1.WarnNoEffect, "Satellites need no tokens of the API here; nothing was done.")}, nil
	}
	for t := range tx.Tokens.All {
		if t.Host == "" && t.Valid(tx.Now) && tx.Props()[KeyEnabled] == "True" {
			return []v1.ApiCallRc{{RetCode: v1.WarnNoEffect, Message: "Tokens are in use already; nothing was done.",
				Correction: "Use 'token create' for one more."}}, nil
		}
	}
	props := map[string]string{KeyEnabled: "True"}
	for k, v := range tx.Props() {
		if k != KeyEnabled {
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
