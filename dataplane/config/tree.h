/*
 * Deleting a directory with its contents.
 */
#ifndef DP_CONFIG_TREE_H
#define DP_CONFIG_TREE_H

#include <stdbool.h>

/**
 * Delete a file, or as much of a directory as possible. Follows no link and enters no other file
 * system. Returns true if the path no longer exists; otherwise errno has a cause.
 */
bool dp_config_remove_tree(const char *path);

#endif
