package lio

import (
	"path"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
)

// startTarget creates a target. It enables logins last, so that initiators never see an incomplete target.
func (k *targetConfig) startTarget(a *reactor.Agent) {
	iqn, user, password := a.Param("iqn"), a.Param("incoming_username"), a.Param("incoming_password")
	dir := tpgDir(iqn)
	if k.Get(dir+"/enable") == "1" {
		return
	}
	k.Mkdir(dir)
	allowed := strings.Fields(a.Param("allowed_initiators"))
	for _, v := range attributes(user != "", len(allowed) == 0) {
		k.Set(dir+"/attrib/"+v.name, v.value)
	}
	if len(allowed) == 0 {
		k.setCredentials(dir, user, password)
	}
	for _, initiator := range allowed {
		k.Mkdir(dir + "/acls/" + initiator)
		k.setCredentials(dir+"/acls/"+initiator, user, password)
	}
	for portal := range strings.FieldsSeq(a.Param("portals")) {
		k.Mkdir(dir + "/np/" + portal)
	}
	k.Set(dir+"/enable", "1")
}

type attribute struct{ name, value string }

// attributes returns the portal group's access attributes. Either any initiator may log in, or only the
// listed initiators. If needsPassword is true, they must also authenticate.
func attributes(needsPassword, anyInitiator bool) []attribute {
	flag := func(on bool) string {
		if on {
			return "1"
		}
		return "0"
	}
	return []attribute{{"authentication", flag(needsPassword)}, {"generate_node_acls", flag(anyInitiator)},
		{"cache_dynamic_acls", flag(anyInitiator)}, {"demo_mode_write_protect", "0"}}
}

func (k *targetConfig) setCredentials(dir, user, password string) {
	if user == "" {
		return
	}
	k.Set(dir+"/auth/userid", user)
	k.Set(dir+"/auth/password", password)
}

// disableTarget closes all sessions of a target. Its initiators try to reconnect.
func (k *targetConfig) disableTarget(iqn string) {
	if enable := tpgDir(iqn) + "/enable"; k.Get(enable) == "1" {
		k.Set(enable, "0")
	}
}

func (k *targetConfig) stopTarget(a *reactor.Agent) {
	iqn := a.Param("iqn")
	dir := tpgDir(iqn)
	k.disableTarget(iqn)
	for _, pattern := range []string{dir + "/acls/*", dir + "/np/*", dir, path.Dir(dir)} {
		for _, found := range k.List(pattern) {
			k.Rmdir(found)
		}
	}
}
