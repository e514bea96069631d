package main

import (
	"maps"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/hashicorp/go-hclog"
	"go.yaml.in/yaml/v3"

	"paxos/cmd/paxos/internal/cli"
)

func TestTheUnitsLetAStoreBeOnAnyVolume(t *testing.T) {
	// "strict" makes all folders read-only, and systemd cannot take an exception from PAXOS_DATA_DIR.
	unit := readFile(t, "../../packaging/common.service")
	contains(t, unit, "\nProtectSystem=full\n")
	if strings.Contains(unit, "\nPrivateTmp=") {
		t.Error("with PrivateTmp, each stop deletes a store under /var/tmp")
	}
	contains(t, cli.LogExit(hclog.NewNullLogger(), cli.ExitStorage, syscall.EROFS).Error(), "ReadWritePaths")
}

func TestTheManifestPutsNoTwoServersOnOneNode(t *testing.T) {
	type term struct {
		Key      string `yaml:"topologyKey"`
		Selector struct {
			Labels map[string]string `yaml:"matchLabels"`
		} `yaml:"labelSelector"`
	}
	type pod struct {
		Metadata struct{ Labels map[string]string }
		Spec     struct {
			Affinity struct {
				Anti struct {
					Required []term `yaml:"requiredDuringSchedulingIgnoredDuringExecution"`
				} `yaml:"podAntiAffinity"`
			}
		}
	}
	var object struct {
		Kind string
		Spec struct{ Template pod }
	}
	manifest := yaml.NewDecoder(strings.NewReader(readFile(t, "../../packaging/kubernetes.yaml")))
	for object.Kind != "StatefulSet" {
		ok(t, manifest.Decode(&object))
	}
	server := object.Spec.Template
	if !slices.ContainsFunc(server.Spec.Affinity.Anti.Required, func(r term) bool {
		return r.Key == "kubernetes.io/hostname" && maps.Equal(r.Selector.Labels, server.Metadata.Labels)
	}) {
		t.Error("the pods do not exclude each other from a node; an even spread puts two of three on one of two nodes")
	}
}

func TestARestoreWithoutATemporaryFolderNamesTheRemedy(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir+"/missing/")
	_, _, stderr := call(t, "a backup", "restore", "-", dir, "--new-cluster", "--node", "127.0.0.1:1", "--yes")
	contains(t, stderr, "set TMPDIR")
}
