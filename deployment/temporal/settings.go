package main

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
)

// What the server is started with. Backstay writes the file. Arguments would show the UI's path to everybody.
type Settings struct {
	State            string   // the SQLite file; it is made if it is missing
	Namespace        string   // it is made if it is missing
	SearchAttributes []string // keywords by which runs are found
	Address          string   // IP:port where it listens for members
	UI               string   // http://host:port/secret-path, or nothing for no UI
	Name             string   // in the server's certificate
	Authority        string   // certificate of the group's authority
	Certificate      string   // an operator's, of the server and of its UI
	Key              string
	Members          string // the file of the roster
}

// Where this process itself finds the server, which may listen at all addresses.
func (settings *Settings) own() string {
	for all, loopback := range map[string]string{"0.0.0.0": "127.0.0.1", "[::]": "[::1]"} {
		if port, found := strings.CutPrefix(settings.Address, all+":"); found {
			return loopback + ":" + port
		}
	}
	return settings.Address
}

func readSettings(file string) (*Settings, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	settings := &Settings{}
	if err := json.Unmarshal(text, settings); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return settings, nil
}
