package config

import "slices"

// VariableNames returns the names of all variables that configure a server, sorted. <N> stands for
// an index that counts from 0.
func VariableNames() []string {
	const index = "<N>"
	names := slices.DeleteFunc(knownKeys(), func(name string) bool { return name == nodesKey })
	node := nodesKey + "." + index + "."
	for _, f := range nodeFields {
		names = append(names, node+f.name)
	}
	names = append(names, node+rackName)
	for _, f := range advertisedFields {
		names = append(names, node+advertisedName+"."+index+"."+f.name)
	}
	for _, field := range issuerFields {
		names = append(names, issuerKey(index, field))
	}
	variables := []string{levelVariable}
	for _, name := range append(names, envConfigPath, envEnvPath) {
		variables = append(variables, ownPrefix+envSuffix(name), referencePrefix+envSuffix(name))
	}
	slices.Sort(variables)
	return variables
}
