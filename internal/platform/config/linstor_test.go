package config

import (
	"encoding/json"
	"strings"
	"testing"
)

// The tables list every key, variable and option of LINSTOR 1.34. A row is "INPUT => KEY VALUE", or a list of keys
// followed by "= VALUE".
const (
	commonInputs = `logging.level logging.linstor_level = trace
LS_CONFIG_DIRECTORY=/elsewhere => dir /elsewhere
LS_LOG_DIRECTORY=/l => logging.directory /l
LS_LOG_LEVEL=warn => logging.level warn
LS_LOG_LEVEL_LINSTOR=warn => logging.linstor_level warn
-c /x --config-directory /elsewhere => dir /elsewhere
-d --debug-console => debug.console true
-p --stack-traces => logging.print_stack_trace true
-l /x --logs /l => logging.directory /l
--log-level warn => logging.level warn
--log-level-linstor warn => logging.linstor_level warn
-v --version -h --help => dir /etc/linstor
`
	controllerInputs = `http.enabled ldap.allow_public_access = true
https.enabled ldap.enabled = false
http.listen_addr https.listen_addr = ctrl.example.com
http.port https.port db.k8s.request_retries db.k8s.max_rollback_entries = 12
https.keystore https.truststore logging.rest_access_log_path webUi.directory = /x
https.keystore_password https.truststore_password db.password db.client_key_password encrypt.passphrase = 1234
ldap.uri ldap.dn ldap.search_base ldap.search_filter db.user = x
db.ca_certificate db.client_certificate db.client_key_pcks8_pem db.client_key_pkcs8_pem = /x
db.connection_url = k8s
logging.rest_access_log_mode = ROTATE_HOURLY
http.port = 80.0 => http.port 80
LS_REST_BIND_ADDRESS=http://[::1]:80 => http.port 80
LS_REST_BIND_ADDRESS_SECURE=10.0.0.1 => https.listen_addr 10.0.0.1
MASTER_PASSPHRASE=x => encrypt.passphrase x
LS_WEBUI_DIRECTORY=/x => webUi.directory /x
--memory-database h2 => db.in_memory true
--memory-database=h2;9092;::1 => db.in_memory true
--rest-bind 10.0.0.1:80 => http.port 80
--rest-bind-secure 10.0.0.1:443 => https.port 443
--disable-db-version-check => db.disable_version_check true
--webui-directory /x => webUi.directory /x`
	satelliteInputs = `netcom.type = PLAIN
netcom.bind_address = ::0
netcom.port netcom.key_password netcom.keystore_password netcom.truststore_password = 1234
netcom.server_certificate netcom.trusted_certificates = /x
netcom.ssl_protocol = TLS
files.allowExtFiles = ["/a", "/b"] => files.allowExtFiles /a,/b
LS_PLAIN_PORT_OVERRIDE=12 => netcom.port 12
LS_OVERRIDE_NODE_NAME=n => satellite.node_name n
LS_BIND_ADDRESS=::1 => netcom.bind_address ::1
LS_ALLOW_EXT_FILES=/a,/b => files.allowExtFiles /a,/b
-k x --keep-res y => satellite.keep_res y
--port 12 => netcom.port 12
-s --skip-hostname-check --skip-drbd-check => satellite.skip_checks true
--bind-address ::1 => netcom.bind_address ::1
--override-node-name n => satellite.node_name n
--remote-spdk --ebs => satellite.special true
--allow-ext-files /a,/b --allow-ext-files /c => files.allowExtFiles /a,/b,/c`
)

func TestLinstorInputs(t *testing.T) {
	for file, table := range map[string]string{controllerFile: controllerInputs, satelliteFile: satelliteInputs} {
		for row := range strings.SplitSeq(commonInputs+table, "\n") {
			if text, result, ok := strings.Cut(row, " => "); ok {
				key, value, _ := strings.Cut(result, " ")
				checkInput(t, file, text, key, value)
				continue
			}
			keys, value, _ := strings.Cut(row, " = ")
			for key := range strings.FieldsSeq(keys) {
				checkInput(t, file, key+` = "`+value+`"`, key, value)
				if value[0] == '1' || value == "true" || value == "false" {
					checkInput(t, file, key+" = "+value, key, value)
				}
			}
		}
	}
}

func checkInput(t *testing.T, file, text, key, want string) {
	t.Helper()
	in := input(file, text, nil)
	if name, value, _ := strings.Cut(text, "="); text[0] == '-' {
		in = input(file, "", nil, strings.Fields(text)...)
	} else if name == strings.ToUpper(name) {
		in = input(file, "", map[string]string{name: value})
	}
	s := &DefaultController().settings
	if file == satelliteFile {
		s = &DefaultSatellite().settings
	}
	s.in = in
	rest, err := s.load(file)
	got := s.dir
	if key != "dir" {
		got = s.find(key).text()
	}
	if problems := s.check().add(err); len(problems)+len(rest) > 0 || got != want {
		t.Errorf("%s: %s is %q, want %q; arguments %q, problems: %v", text, key, got, want, rest, problems)
	}
}

func TestHTTPSSource(t *testing.T) {
	for _, tt := range []struct {
		file, keystore string
		enabled        bool
		warnings       int
	}{
		{"keystore = 'k'", "/etc/linstor/k", true, 0},
		{"keystore = 'k'\nenabled = false", "", false, 1},
		{"keystore = 'k'\nenabled = true\ncertificate = 'c'\nkey = 'k'", "", true, 1},
		{"enabled = true", "", false, 1},
	} {
		c, err := LoadController(input(controllerFile, "[https]\n"+tt.file, nil))
		matches := c.HTTPSKeystores.Keystore == tt.keystore && c.HTTPS.Enabled == tt.enabled
		if err != nil || !matches || len(c.Warnings()) != tt.warnings {
			t.Errorf("%q: %v, %+v, %+v, %v", tt.file, err, c.HTTPS, c.HTTPSKeystores, c.Warnings())
		}
	}
}

func TestSettingsIncludeUnsetFields(t *testing.T) {
	text, err := json.Marshal(DefaultController().Settings())
	for _, want := range []string{`"version_check_disabled":false`, `"console_enabled":false`,
		`"print_stack_trace":false`, `{"enabled":false,"public_access_allowed":false,"uri":"","dn":""}`} {
		if !strings.Contains(string(text), want) {
			t.Errorf("%s is missing: %s, %v", want, text, err)
		}
	}
}
