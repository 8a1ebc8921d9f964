package deploy_test

import (
	"strings"
	"testing"
)

const (
	thinPool = `storagePools: {lvmThinPools: [{name: lvm-thin, thinVolume: thinpool, volumeGroup: "",
		devicePaths: [/dev/nvme1n1]}]}`
	postgres = `dbConnectionURL: "jdbc:postgresql://postgres/postgresdb?user=postgresadmin&password=admin123"`
)

func controllerValues(values string) string { return `{operator: {controller: {` + values + `}}}` }
func satelliteValues(values string) string  { return `{operator: {satelliteSet: {` + values + `}}}` }

// TestGuideExamples checks that the values in LINSTOR's guides are accepted, and appear in the output.
func TestGuideExamples(t *testing.T) {
	c := newCharts(t)
	for _, tt := range [][3]string{
		{"linstor-operator", `{}`, "holdfast-operator"},
		{"linstor-operator", `{imageCredentials: {username: a, password: b}}`, ".dockerconfigjson"},
		{"linbit-sds", `{}`, "LinstorCluster"},
		{"linbit-sds", `{monitoring: {enabled: true}}`, "ServiceMonitor"},
		{"linstor", `{}`, "LinstorCluster"},
		{"linstor", `{USER-SUPPLIED VALUES: null, drbdRepoCred: drbdiocred, etcd: {replicas: 3},
			stork: {enabled: false}, csi: {enableTopology: true, replicas: 3}, haController: {replicas: 3},
			operator: {satelliteSet: {kernelModuleInjectionMode: Compile, ` + thinPool + `}}}`, "/dev/nvme1n1"},
		{"linstor", `{stork: {enabled: true, schedulerTag: v1.18.6, replicas: 3}, etcd: {replicas: 3},
			haController: {replicas: 3}, operator: {satelliteSet: {` + thinPool + `}}}`, "schedulerName: stork"},
		{"linstor", `{etcd: {persistentVolume: {enabled: false}}}`, "no etcd is installed"},
		{"linstor", `{etcd: {enabled: false}, operator: {controller: {dbConnectionURL: k8s}}}`, "LinstorCluster"},
		{"linstor", `{etcd: {enabled: false}, operator: {controller: {` + postgres + `}}}`, "linstor-database-url"},
		{"linstor", controllerValues(`dbConnectionURL: "jdbc:mariadb://db/linstor"`), "linstor-database-url"},
		{"linstor", controllerValues(`dbConnectionURL: "etcd://db:2379", dbCertSecret: db`), "ca.pem"},
		{"linstor", controllerValues(`dbConnectionURL: "etcd://db:2379", dbCertSecret: db, dbUseClientCert: true`),
			"client.key"},
		{"linstor", controllerValues(`luksSecret: linstor-pass`), "linstor-pass"},
		{"linstor", satelliteValues(`kernelModuleInjectionImage: "drbd.io/drbd9-rhel8:v9.1.8"`), "drbd9-rhel8"},
		{"linstor", satelliteValues(`kernelModuleInjectionMode: DepsOnly`), "deps_only"},
		{"linstor", satelliteValues(`kernelModuleInjectionMode: None`), "deps_only"},
		{"linstor", satelliteValues(`storagePools: {lvmPools: [{name: lvm-thick, volumeGroup: drbdpool}],
			zfsPools: [{name: zfs, zPool: for-linstor, thin: true}]}`), "zfsThinPool"},
		{"linstor", `{linstorSslMethod: cert-manager, linstorHttpsMethod: cert-manager}`, "kind: Issuer"},
		{"linstor", `{linstorSslMethod: helm, linstorHttpsMethod: helm}`, "kubernetes.io/tls"},
		{"linstor", `{operator: {controller: {sslSecret: control}, satelliteSet: {sslSecret: node}}}`, "internalTLS"},
		{"linstor", `{controllerEndpoint: "http://a:3370/",
			operator: {controller: {enabled: false}, etcd: {enabled: false}}}`, "externalController"},
		{"linstor", `{IHaveBackedUpAllMyLinstorResources: true}`, "need no confirmation"},
		{"linstor", `{haController: {enabled: true}}`, "highAvailabilityController"},
	} {
		if out, ok := c.render(tt[0], parse(tt[1])); !ok || !strings.Contains(out, tt[2]) {
			t.Errorf("%s %s: want %q in %.500s", tt[0], tt[1], tt[2], out)
		}
	}
}

// TestRejectedExamples checks the reasons for the values that the chart linstor rejects.
func TestRejectedExamples(t *testing.T) {
	c := newCharts(t)
	for _, tt := range [][2]string{
		// These values are in LINSTOR's guides.
		{`{linstorHttpsControllerSecret: api, linstorHttpsClientSecret: client}`, "the Service linstor-controller"},
		{satelliteValues(`automaticStorageType: LVMTHIN`), "only the devices that you name"},
		{satelliteValues(`monitoringImage: ""`), "always exports the metrics"},
		{`{operator: {controller: {controllerImage: a}, satelliteSet: {satelliteImage: b}}}`, "operator's release"},
		// These values are incomplete or contradictory.
		{controllerValues(`dbConnectionURL: "jdbc:h2:/var/lib/linstor/linstordb"`), "jdbc:postgresql:"},
		{controllerValues(`dbCertSecret: db`), "dbCertSecret: it needs"},
		{controllerValues(postgres + `, dbUseClientCert: true`), "dbUseClientCert: it needs"},
		{controllerValues(`sslSecret: control`), "set both"},
		{`{linstorHttpsMethod: helm, controllerEndpoint: "https://a", operator: {controller: {enabled: false}}}`,
			"external controller"},
	} {
		if out, ok := c.render("linstor", parse(tt[0])); ok || !strings.Contains(out, tt[1]) {
			t.Errorf("%s: want %q in %.500s", tt[0], tt[1], out)
		}
	}
}

// TestDatabaseAndTLSReachThePods checks the workloads for a database server, certificates and Stork.
func TestDatabaseAndTLSReachThePods(t *testing.T) {
	got := newCharts(t).workloads(t, `{linstorHttpsMethod: helm, drbdRepoCred: pull,
		linstor-operator: {image: {registry: r.example, tag: "1"}},
		stork: {enabled: true, schedulerTag: v1.18.6, schedulerImage: mirror/scheduler,
			storkResources: {limits: {cpu: 3}}, schedulerResources: {limits: {cpu: 4}}, podsecuritycontext: {fsGroup: 5}},
		operator: {satelliteSet: {sslSecret: node-tls},
			controller: {`+postgres+`, dbCertSecret: db-tls, sslSecret: control-tls}}}`)
	for name, want := range map[string][]string{
		"linstor-controller": {`"secretName":"db-tls"`, "/etc/linstor-database/ca.pem", "control-tls",
			"linstor-api-tls", `{"key":"url","name":"linstor-database-url"}`},
		"linstor-satellite.n1":   {"node-tls"},
		"linstor-csi-node":       {"linstor-client-tls"},
		"linstor-csi-controller": {"linstor-client-tls"},
		"linstor-scheduler": {"mirror/scheduler:v1.34.0", "r.example/holdfast-scheduler:1", `{"name":"pull"}`,
			`"cpu":3`, `"cpu":4`, `"fsGroup":5`, "https://linstor-controller:3371", "linstor-client-tls"},
	} {
		for _, w := range want {
			if !strings.Contains(got[name], w) {
				t.Errorf("%s does not contain %s: %s", name, w, got[name])
			}
		}
	}
	if pod := got["linstor-controller"]; strings.Contains(pod, `"value":"k8s"`) || strings.Contains(pod, "admin123") {
		t.Errorf("the controller keeps the default database, or shows the password: %s", pod)
	}
}
