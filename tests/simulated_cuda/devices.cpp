// Register CUDA devices with torch, in place of any real ones. Their memory is the host's.

#include <ATen/detail/CUDAHooksInterface.h>
#include <ATen/native/transformers/attention.h>
#include <c10/core/CPUAllocator.h>
#include <c10/core/impl/DeviceGuardImplInterface.h>
#include <torch/library.h>
#include <sys/mman.h>
#include <map>
using namespace c10;

static thread_local DeviceIndex current = 0;
extern "C" { std::atomic<int64_t> used_bytes, peak_bytes; }
extern "C" int get_device() { return current; }
extern "C" void set_device(int index) { current = index; }

static int count_cards() {
  const char* stated = getenv("SIMULATED_CUDA_FREE_MIB");
  return stated ? 1 + std::count(stated, stated + strlen(stated), ',') : 2;
}

// Each thread has a current device. There is one stream, and nothing is asynchronous.
struct Guard : impl::NoOpDeviceGuardImpl<kCUDA> {
  Device getDevice() const override { return {kCUDA, current}; }
  void setDevice(Device d) const override { uncheckedSetDevice(d); }
  void uncheckedSetDevice(Device d) const noexcept override {
    if (d.has_index()) current = d.index();
  }
  Device exchangeDevice(Device d) const override {
    auto before = getDevice();
    setDevice(d);
    return before;
  }
  Stream getStream(Device d) const noexcept override {
    return Stream(Stream::DEFAULT, d.has_index() ? d : getDevice());
  }
  Stream getDefaultStream(Device d) const override { return getStream(d); }
  Stream exchangeStream(Stream s) const noexcept override { return s; }
  DeviceIndex deviceCount() const noexcept override { return count_cards(); }
  void record(void**, const Stream&, const DeviceIndex, const EventFlag) const override {}
  void block(void*, const Stream&) const override {}
  void synchronizeDevice(const DeviceIndex) const override {}
};
C10_REGISTER_GUARD_IMPL(CUDA, Guard);

// Page-locked memory is missing in a forked process.
struct Pinned : Allocator {
  static inline std::mutex lock;
  static inline auto& sizes = *new std::map<const void*, size_t>;
  static void release(void* data) {
    std::lock_guard held(lock);
    munmap(data, sizes[data]);
    sizes.erase(data);
  }
  DataPtr allocate(size_t size) override {
    void* data = mmap(nullptr, ++size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    madvise(data, size, MADV_DONTFORK);
    std::lock_guard held(lock);
    sizes[data] = size;
    return {data, data, release, kCPU};
  }
  void copy_data(void* to, const void* from, size_t size) const override { memcpy(to, from, size); }
};

struct CUDAHooks : at::CUDAHooksInterface {
  CUDAHooks(at::CUDAHooksArgs) {}
  void init() const override {}
  bool isBuilt() const override { return true; }
  bool isAvailable() const override { return true; }
  bool hasCUDA() const override { return true; }
  bool hasPrimaryContext(DeviceIndex) const override { return true; }
  int getNumGPUs() const override { return count_cards(); }
  DeviceIndex deviceCount() const override { return count_cards(); }
  DeviceIndex getCurrentDevice() const override { return current; }
  Allocator* getPinnedMemoryAllocator() const override { static auto one = new Pinned; return one; }
  bool isPinnedPtr(const void* data) const override {
    std::lock_guard held(Pinned::lock);
    return Pinned::sizes.count(data);
  }
};
namespace at {
C10_REGISTER_CLASS_WITH_PRIORITY(CUDAHooksRegistry, CUDAHooks, REGISTRY_PREFERRED, ::CUDAHooks);
}

// A CUDA build would ask the driver which fused attention to use.
static const bool has_no_fused_attention =
    (at::native::_fused_sdp_choice_stub.set_cuda_dispatch_ptr(nullptr), true);

// Make a tensor that shares the memory of another, and claims to be on a device.
struct Owner { Storage storage; int64_t counted; };
static at::Tensor relabel(const at::Tensor& tensor, Device device) {
  auto& storage = tensor.storage();
  auto owner = new Owner{storage, device.is_cuda() ? int64_t(storage.nbytes()) : 0};
  peak_bytes = std::max(peak_bytes.load(), used_bytes += owner->counted);
  auto release = [](void* p) { used_bytes -= ((Owner*)p)->counted; delete (Owner*)p; };
  DataPtr data(const_cast<void*>(storage.data()), owner, release, device);
  Storage shared({}, storage.nbytes(), std::move(data), GetCPUAllocator(), device.is_cpu());
  auto key = device.is_cuda() ? DispatchKey::CUDA : DispatchKey::CPU;
  auto out = at::detail::make_tensor<TensorImpl>(
      std::move(shared), DispatchKeySet(key), tensor.dtype());
  out.unsafeGetTensorImpl()->set_sizes_and_strides(
      tensor.sizes(), tensor.strides(), tensor.storage_offset());
  return out;
}

// Let a tensor use a storage, with a given layout.
static void attach(const at::Tensor& tensor, Storage storage, int64_t offset,
                   IntArrayRef sizes, IntArrayRef strides) {
  tensor.unsafeGetTensorImpl()->set_storage_keep_dtype(std::move(storage));
  tensor.unsafeGetTensorImpl()->set_sizes_and_strides(sizes, strides, offset);
}

TORCH_LIBRARY(simulated, m) {
  m.def("relabel", relabel);
  m.def("attach", attach);
}
