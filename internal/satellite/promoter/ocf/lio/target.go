package lio

import (
	"path"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
)

// startTarget lets initiators log in, which is the last step: they never find half a target.
func (k *kernel) startTarget(a *reactor.Agent) {
	iqn, user, password := a.Param("iqn"), a.Param("incoming_username"), a.Param("incoming_password")
	dir := group(iqn)
	if k.Get(dir+"/enable") == "1" {
		return
	}
	k.Mkdir(dir)
	allowed := strings.Fields(a.Param("allowed_initiators"))
	for _, v := range attributes(user != "", len(allowed) == 0) {
		k.Set(dir+"/attrib/"+v.name, v.value)
	}
	if len(allowed) == 0 {
		k.login(dir, user, password)
	}
	for _, initiator := range allowed {
		k.Mkdir(dir + "/acls/" + initiator)
		k.login(dir+"/acls/"+initiator, user, password)
	}
	for _, portal := range strings.Fields(a.Param("portals")) {
		k.Mkdir(dir + "/np/" + portal)
	}
	k.Set(dir+"/enable", "1")
}

type attribute struct{ name, value string }

// attributes say who may log in: everybody who knows the password, or those that are listed.
func attributes(password, everybody bool) []attribute {
	flag := func(on bool) string {
		if on {
			return "1"
		}
		return "0"
	}
	return []attribute{{"authentication", flag(password)}, {"generate_node_acls", flag(everybody)},
		{"cache_dynamic_acls", flag(everybody)}, {"demo_mode_write_protect", "0"}}
}

func (k *kernel) login(dir, user, password string) {
	if user == "" {
		return
	}
	k.Set(dir+"/auth/userid", user)
	k.Set(dir+"/auth/password", password)
}

// release ends all sessions of a target; its initiators try to come back.
func (k *kernel) release(iqn string) {
	if enable := group(iqn) + "/enable"; k.Get(enable) == "1" {
		k.Set(enable, "0")
	}
}

func (k *kernel) stopTarget(a *reactor.Agent) {
	iqn := a.Param("iqn")
	dir := group(iqn)
	k.release(iqn)
	for _, pattern := range []string{dir + "/acls/*", dir + "/np/*", dir, path.Dir(dir)} {
		for _, found := range k.List(pattern) {
			k.Rmdir(found)
		}
	}
}
