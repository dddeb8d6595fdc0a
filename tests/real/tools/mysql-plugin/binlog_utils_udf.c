/*
 * A stand-in for the parts of Percona XtraDB Cluster that the binlog collector uses and MySQL 8.0 lacks:
 *
 * - three loadable functions of Percona's `binlog_utils_udf`, which here read the server's real binlog files;
 * - the status variable `wsrep_cluster_state_uuid` and the session variable `wsrep_on`.
 *
 * MySQL's packages have no plugin headers, so this file declares the parts of the 8.0 ABI that it uses.
 */

#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Binlog files. All numbers are little-endian. */

enum {
    MAGIC_SIZE = 4,
    EVENT_HEADER_SIZE = 19,
    EVENT_TYPE_OFFSET = 4,
    EVENT_SIZE_OFFSET = 9,
    GTID_EVENT = 33,
    GTID_UUID_OFFSET = EVENT_HEADER_SIZE + 1,
    UUID_SIZE = 16,
    GTID_NUMBER_OFFSET = GTID_UUID_OFFSET + UUID_SIZE,
    GTID_EVENT_MIN_SIZE = GTID_NUMBER_OFFSET + 8,
};

/* The tests write from one server, so the transactions of a binlog are one interval of one UUID. */
struct binlog {
    uint64_t first_event_time;
    uint64_t last_event_time;
    unsigned char uuid[UUID_SIZE];
    /* Both are 0 if the binlog has no transaction. */
    uint64_t first_transaction;
    uint64_t last_transaction;
};

static uint64_t read_number(const unsigned char *bytes, int size) {
    uint64_t number = 0;
    while (size-- > 0) {
        number = number << 8 | bytes[size];
    }
    return number;
}

/* Returns false if the transaction does not continue the binlog's interval. */
static bool add_transaction(struct binlog *binlog, const unsigned char *event) {
    uint64_t number = read_number(event + GTID_NUMBER_OFFSET, 8);

    if (binlog->first_transaction == 0) {
        memcpy(binlog->uuid, event + GTID_UUID_OFFSET, UUID_SIZE);
        binlog->first_transaction = number;
    } else if (number != binlog->last_transaction + 1 || memcmp(binlog->uuid, event + GTID_UUID_OFFSET, UUID_SIZE) != 0) {
        return false;
    }

    binlog->last_transaction = number;
    return true;
}

/* Reads the event headers of a binlog in the server's working directory. Returns an error message, or NULL. */
static const char *read_binlog(const char *name, struct binlog *binlog) {
    FILE *file = fopen(name, "rb");
    if (file == NULL) {
        /* The collector looks for this text. */
        return "Binary log does not exist";
    }

    const char *error = NULL;
    long offset = MAGIC_SIZE;
    while (error == NULL && fseek(file, offset, SEEK_SET) == 0) {
        unsigned char event[GTID_EVENT_MIN_SIZE];
        size_t length = fread(event, 1, sizeof event, file);
        if (length < EVENT_HEADER_SIZE) {
            break;
        }

        binlog->last_event_time = read_number(event, 4);
        if (offset == MAGIC_SIZE) {
            binlog->first_event_time = binlog->last_event_time;
        }

        long size = (long)read_number(event + EVENT_SIZE_OFFSET, 4);
        bool is_transaction = event[EVENT_TYPE_OFFSET] == GTID_EVENT && length == sizeof event;
        if (size < EVENT_HEADER_SIZE) {
            error = "Binary log has an invalid event";
        } else if (is_transaction && !add_transaction(binlog, event)) {
            error = "Binary log has more than one GTID interval";
        }
        offset += size;
    }

    fclose(file);
    return error;
}

/* Writes the GTID set in MySQL's notation, which takes less than 80 bytes, and returns its length. */
static unsigned long format_gtid_set(const struct binlog *binlog, char *text) {
    if (binlog->first_transaction == 0) {
        return 0;
    }

    int length = 0;
    for (int index = 0; index < UUID_SIZE; index++) {
        bool starts_group = index >= 4 && index <= 10 && index % 2 == 0;
        length += sprintf(text + length, "%s%02x", starts_group ? "-" : "", binlog->uuid[index]);
    }

    length += sprintf(text + length, ":%" PRIu64, binlog->first_transaction);
    if (binlog->last_transaction > binlog->first_transaction) {
        length += sprintf(text + length, "-%" PRIu64, binlog->last_transaction);
    }
    return (unsigned long)length;
}

/* Loadable functions. The structures are the leading fields of `UDF_INIT` and `UDF_ARGS`. */

struct udf_init {
    bool maybe_null;
    unsigned int decimals;
    unsigned long max_length;
    struct binlog *binlog;
};

struct udf_args {
    unsigned int count;
    int *types;
    char **values;
    unsigned long *lengths;
};

/* Reads the binlog when the call is prepared, because only this step can return a message. Returns true on failure. */
static bool prepare_call(struct udf_init *call, const struct udf_args *args, char *message) {
    char name[256] = {0};
    if (args->count != 1 || args->values[0] == NULL || args->lengths[0] >= sizeof name) {
        strcpy(message, "The argument must be the name of a binary log");
        return true;
    }
    memcpy(name, args->values[0], args->lengths[0]);

    call->binlog = calloc(1, sizeof *call->binlog);
    const char *error = call->binlog == NULL ? "Out of memory" : read_binlog(name, call->binlog);
    if (error != NULL) {
        free(call->binlog);
        strcpy(message, error);
    }
    return error != NULL;
}

#define DEFINE_INIT_AND_DEINIT(function)                                                \
    bool function##_init(struct udf_init *call, struct udf_args *args, char *message) { \
        return prepare_call(call, args, message);                                       \
    }                                                                                   \
    void function##_deinit(struct udf_init *call) {                                     \
        free(call->binlog);                                                             \
    }

DEFINE_INIT_AND_DEINIT(get_gtid_set_by_binlog)
DEFINE_INIT_AND_DEINIT(get_first_record_timestamp_by_binlog)
DEFINE_INIT_AND_DEINIT(get_last_record_timestamp_by_binlog)

/* The server's `result` buffer has at least 255 bytes. */
char *get_gtid_set_by_binlog(struct udf_init *call, struct udf_args *args, char *result, unsigned long *length) {
    (void)args;
    *length = format_gtid_set(call->binlog, result);
    return result;
}

/* Both timestamps are in microseconds. */
long long get_first_record_timestamp_by_binlog(struct udf_init *call) {
    return (long long)call->binlog->first_event_time * 1000000;
}

long long get_last_record_timestamp_by_binlog(struct udf_init *call) {
    return (long long)call->binlog->last_event_time * 1000000;
}

/* The plugin `wsrep`. */

enum {
    PLUGIN_INTERFACE_VERSION = 0x010B,
    DAEMON_PLUGIN = 3,
    /* The server's version, as pinned in install.sh. */
    DAEMON_INTERFACE_VERSION = 80033 << 8,
    SHOW_CHAR = 5,
    SHOW_SCOPE_GLOBAL = 1,
    PLUGIN_VAR_BOOL = 0x0001,
    PLUGIN_VAR_THDLOCAL = 0x0100,
};

struct status_variable {
    const char *name;
    char *value;
    int type;
    int scope;
};

struct session_variable {
    int flags;
    const char *name;
    const char *comment;
    void *check;
    void *update;
    int offset;
    bool default_value;
    void *resolve;
};

struct plugin {
    int type;
    int *info;
    const char *name;
    const char *author;
    const char *description;
    int license;
    void *init;
    void *check_uninstall;
    void *deinit;
    unsigned int version;
    struct status_variable *status_variables;
    struct session_variable **system_variables;
    void *reserved;
    unsigned long flags;
};

/* Galera puts the cluster's UUID into each GTID, where MySQL puts the server's. */
extern char server_uuid[];

static struct status_variable status_variables[] = {
    {.name = "wsrep_cluster_state_uuid", .value = server_uuid, .type = SHOW_CHAR, .scope = SHOW_SCOPE_GLOBAL},
    {.name = NULL},
};

static struct session_variable wsrep_on = {
    .flags = PLUGIN_VAR_BOOL | PLUGIN_VAR_THDLOCAL,
    .name = "on",
    .comment = "Has no effect",
    .offset = -1,
    .default_value = true,
};

static struct session_variable *system_variables[] = {&wsrep_on, NULL};
static int daemon_info = DAEMON_INTERFACE_VERSION;

int _mysql_plugin_interface_version_ = PLUGIN_INTERFACE_VERSION;
int _mysql_sizeof_struct_st_plugin_ = sizeof(struct plugin);
struct plugin _mysql_plugin_declarations_[] = {
    {
        .type = DAEMON_PLUGIN,
        .info = &daemon_info,
        .name = "wsrep",
        .author = "leeward",
        .description = "A stand-in for the variables of Galera",
        .status_variables = status_variables,
        .system_variables = system_variables,
    },
    {.info = NULL},
};
